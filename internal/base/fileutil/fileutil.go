// Package fileutil hides how operating systems differ about files: owners, permissions, syncing and limits.
package fileutil

import "io/fs"

// OthersMayRead reports whether users who are neither the owner of a file nor in its group may read it.
func OthersMayRead(info fs.FileInfo) bool {
	return info.Mode().IsRegular() && info.Mode().Perm()&0o004 != 0
}
