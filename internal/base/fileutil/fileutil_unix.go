//go:build !windows

package fileutil

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"syscall"
)

// ChownLike makes the owner of one file that of another.
func ChownLike(f *os.File, like fs.FileInfo) error {
	owner, ok := like.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	return f.Chown(int(owner.Uid), int(owner.Gid))
}

// SyncDir makes what was renamed in a directory survive a loss of power.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// IsOwn reports whether something is a file, and no link, of the user that the process runs as: in a folder that all share,
// others could put there what they like.
func IsOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() && Owns(info) }

// Owns reports whether something belongs to the user that the process runs as.
func Owns(info fs.FileInfo) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(owner.Uid) == os.Geteuid()
}

// MaxOpen returns how many files, connections included, the process may have open.
func MaxOpen() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt
	}
	return int(min(limit.Cur, math.MaxInt))
}
