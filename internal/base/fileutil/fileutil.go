// Package fileutil provides portable access to file ownership, permissions, syncing and limits.
package fileutil

import "io/fs"

// OthersMayRead reports whether info describes a world-readable regular file.
func OthersMayRead(info fs.FileInfo) bool {
	return info.Mode().IsRegular() && info.Mode().Perm()&0o004 != 0
}
