package fileutil

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// probeSize exceeds the number of bytes that SQLite writes for a checkout.
const probeSize = 256 << 10

// IsDiskUnavailable reports whether err means that a disk is full, over quota or read-only.
func IsDiskUnavailable(err error) bool {
	return slices.ContainsFunc(diskUnavailableErrors, func(target error) bool { return errors.Is(err, target) })
}

// CheckSpace returns an error if the disk of dir is full, over quota or read-only, and ignores other failures. It writes a
// temporary file, because a file system's count of free blocks reflects neither quotas nor root's reserve.
func CheckSpace(dir string) error {
	err := writeProbe(dir)
	for _, cause := range diskUnavailableErrors {
		if errors.Is(err, cause) {
			return fmt.Errorf("cannot write to %s: %w", dir, cause)
		}
	}
	return nil
}

func writeProbe(dir string) error {
	f, err := os.CreateTemp(dir, ".cartd-probe-*")
	if err != nil {
		return err
	}
	if os.Remove(f.Name()) != nil { // Windows cannot remove an open file
		defer func() { _ = os.Remove(f.Name()) }()
	}
	_, err = f.Write(make([]byte, probeSize))
	return errors.Join(err, f.Close())
}
