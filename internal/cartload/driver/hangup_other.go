//go:build !unix

package driver

import "syscall"

// hungUp cannot tell here, so the next request finds out, and fails.
func hungUp(syscall.RawConn) bool { return false }
