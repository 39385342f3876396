//go:build !linux

package postgres

import "net"

func isRetransmitting(*net.TCPConn) bool { return false }
