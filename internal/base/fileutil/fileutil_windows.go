package fileutil

import (
	"io/fs"
	"math"
	"os"
)

// ChownLike does nothing: a file gets its permissions from its directory.
func ChownLike(*os.File, fs.FileInfo) error { return nil }

// SyncDir does nothing: directories cannot be synced.
func SyncDir(string) error { return nil }

// IsOwn reports whether something is a file, and no link: each user has a temporary folder of his own.
func IsOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() }

// Owns reports whether something belongs to the user that the process runs as, which is taken for granted.
func Owns(fs.FileInfo) bool { return true }

// MaxOpen returns how many files, connections included, the process may have open: there is no limit.
func MaxOpen() int { return math.MaxInt }
