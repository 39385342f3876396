//go:build !linux

package pg

import "net"

func isRetransmitting(*net.TCPConn) bool { return false }
