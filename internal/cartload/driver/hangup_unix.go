//go:build unix

package driver

import (
	"errors"
	"syscall"
)

// hungUp reports whether the server has closed an idle connection. Anything readable on an idle connection means that
// it has: EOF, a TLS alert or a 408 response. The socket is non-blocking, so the peek returns immediately.
func hungUp(socket syscall.RawConn) bool {
	var peeked error
	err := socket.Control(func(fd uintptr) {
		var b [1]byte
		_, _, peeked = syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK)
	})
	return err != nil || !errors.Is(peeked, syscall.EAGAIN)
}
