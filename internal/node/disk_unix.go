//go:build darwin || dragonfly || freebsd || linux

package node

import (
	"syscall"

	"cartd/internal/ops/status"
)

// diskUsage returns the total and free space of the file system that contains dir, or nil if they are unknown.
func diskUsage(dir string) *status.Disk {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return nil
	}
	block := int64(fs.Bsize) //nolint:unconvert // the type of Bsize differs between systems
	return &status.Disk{Bytes: int64(fs.Blocks) * block, Free: max(0, int64(fs.Bavail)) * block}
}
