//go:build !windows

package stored

import (
	"errors"
	"os"
)

// SyncDirectory syncs a directory, so that its entries survive a crash of the machine.
func SyncDirectory(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
