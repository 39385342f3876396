//go:build !unix

package driver

import "syscall"

// hungUp cannot detect a closed connection on this platform, so the next request on such a connection fails.
func hungUp(syscall.RawConn) bool { return false }
