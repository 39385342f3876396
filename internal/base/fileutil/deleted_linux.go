package fileutil

import (
	"os"

	"golang.org/x/sys/unix"
)

// openToWatch returns a descriptor whose closing releases no locks.
func openToWatch(name string) (*os.File, error) { return os.OpenFile(name, unix.O_PATH, 0) }
