//go:build unix

package driver

import (
	"errors"
	"syscall"
)

// hungUp reports whether the server has ended a connection that rests. Anything that can be read then means so: the end itself, an
// alert of TLS, or a 408. The socket does not block.
func hungUp(socket syscall.RawConn) bool {
	var peeked error
	err := socket.Control(func(fd uintptr) {
		var b [1]byte
		_, _, peeked = syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK)
	})
	return err != nil || !errors.Is(peeked, syscall.EAGAIN)
}
