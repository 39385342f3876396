//go:build !(darwin || dragonfly || freebsd || linux)

package node

import "cartd/internal/ops/status"

// diskOf returns nil: how much room there is, is not known on this system.
func diskUsage(string) *status.Disk { return nil }
