package pg

import (
	"net"

	"golang.org/x/sys/unix"
)

// isRetransmitting reports whether the peer's machine has failed to acknowledge the latest data in time.
func isRetransmitting(socket *net.TCPConn) (retransmitting bool) {
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}

	_ = raw.Control(func(fd uintptr) { // fails if the driver has closed the socket meanwhile
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		retransmitting = err == nil && info.Retransmits > 0
	})
	return retransmitting
}
