//go:build !windows

package main

import (
	"io/fs"
	"os"
	"syscall"
)

// isOwn reports whether something is a file, and no link, of the user that the process runs as: in a folder that all share,
// others could put there what they like.
func isOwn(info fs.FileInfo) bool { return info.Mode().IsRegular() && owns(info) }

// owns reports whether something belongs to the user that the process runs as.
func owns(info fs.FileInfo) bool {
	owner, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(owner.Uid) == os.Geteuid()
}
