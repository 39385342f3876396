//go:build unix

package cli

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// checkWritable returns an error unless the process could create dir and files in it. It creates nothing.
func checkWritable(dir string) error {
	err := unix.Access(dir+"/.", unix.W_OK|unix.X_OK) // the suffix makes it fail for a file
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return checkWritable(parent)
	}
	return err
}
