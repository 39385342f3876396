package wan

import (
	"encoding/binary"
	"net/netip"
	"syscall"
)

// Sizes, offsets and flags of the IPv4 and TCP headers.
const (
	ipMinHeader   = 20
	ipProtocol    = 9
	ipSource      = 12
	ipDestination = 16

	tcpSource      = 0
	tcpDestination = 2
	tcpFlags       = 13

	flagSYN = 0x02
	flagACK = 0x10
)

// firewall holds the TCP connections whose opening it has seen.
type firewall map[connection]bool

type connection struct{ client, server netip.AddrPort }

// admit reports whether an IPv4 packet may pass, and records a connection that it opens. The packet comes from the kernel, which
// neither truncates nor fragments TCP segments.
func (f firewall) admit(ip []byte) bool {
	if ip[ipProtocol] != syscall.IPPROTO_TCP {
		return true
	}

	headerSize := 4 * int(ip[0]&0x0f)
	tcp := ip[headerSize:]
	from := endpoint(ip[ipSource:], tcp[tcpSource:])
	to := endpoint(ip[ipDestination:], tcp[tcpDestination:])

	if tcp[tcpFlags]&(flagSYN|flagACK) == flagSYN {
		f[connection{from, to}] = true
	}
	return f[connection{from, to}] || f[connection{to, from}]
}

func endpoint(address, port []byte) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(address)), binary.BigEndian.Uint16(port))
}

func isIPv4(data []byte) bool { return len(data) >= ipMinHeader && data[0]>>4 == 4 }
