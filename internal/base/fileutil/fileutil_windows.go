package fileutil

import (
	"errors"
	"io/fs"
	"math"
	"os"

	"golang.org/x/sys/windows"
)

var diskUnavailableErrors = []error{
	windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED, windows.ERROR_WRITE_PROTECT,
}

// ChownLike does nothing: a file gets its permissions from its directory.
func ChownLike(*os.File, fs.FileInfo) error { return nil }

// SyncDir does nothing: directories cannot be synced.
func SyncDir(string) error { return nil }

// IsOwn reports whether info describes a regular file. It does not check the owner, because each user has a private
// temporary directory.
func IsOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() }

// Owns always returns true: the process's user is assumed to own the file.
func Owns(fs.FileInfo) bool { return true }

// MaxOpen returns math.MaxInt, because there is no limit on open files.
func MaxOpen() int { return math.MaxInt }

// openToWatch always fails: a file that is in use cannot be deleted.
func openToWatch(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func linkCount(*os.File) (links uint64, known bool) { return 0, false }
