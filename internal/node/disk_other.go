//go:build !(darwin || dragonfly || freebsd || linux)

package node

import "cartd/internal/ops/status"

// diskUsage returns nil, because disk space is not reported on this operating system.
func diskUsage(string) *status.Disk { return nil }
