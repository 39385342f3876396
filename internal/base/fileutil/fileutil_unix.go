//go:build !windows

package fileutil

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"syscall"
)

var diskUnavailableErrors = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS}

// ChownLike gives f the same owner and group as the file that like describes.
func ChownLike(f *os.File, like fs.FileInfo) error {
	owner, ok := like.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	return f.Chown(int(owner.Uid), int(owner.Gid))
}

// SyncDir syncs a directory, so that renames in it survive a power failure.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// IsOwn reports whether info describes a regular file that the process's user owns. Use it in shared directories, in
// which other users could plant files or symbolic links.
func IsOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() && Owns(info) }

// Owns reports whether the process's effective user owns the file that info describes.
func Owns(info fs.FileInfo) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(owner.Uid) == os.Geteuid()
}

// MaxOpen returns the process's limit on open files, which includes connections.
func MaxOpen() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt
	}
	return int(min(limit.Cur, math.MaxInt))
}

func linkCount(f *os.File) (links uint64, known bool) {
	info, err := f.Stat()
	if err != nil {
		return 0, false
	}
	stat, known := info.Sys().(*syscall.Stat_t)
	if !known {
		return 0, false
	}
	return uint64(stat.Nlink), true //nolint:unconvert // its type depends on the system
}
