package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// Network is the interface through which a [Node] does all I/O. Tests and demos can replace the default, [Internet],
// with a network that can be slowed or partitioned.
//
// Addresses have the form host:port. A context limits only the call, not the lifetime of the returned listener or
// connection.
type Network interface {
	// Listen listens for connections. Port 0 selects a free port.
	Listen(ctx context.Context, addr string) (net.Listener, error)
	// ListenPacket listens for datagrams.
	ListenPacket(ctx context.Context, addr string) (PacketConn, error)
	// Dial opens a connection.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// PacketConn sends and receives datagrams. [*net.UDPConn] implements it.
type PacketConn interface {
	ReadFromUDPAddrPort(b []byte) (n int, from netip.AddrPort, err error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
	LocalAddr() net.Addr
	Close() error
}

// Internet is the [Network] of the operating system's TCP and UDP sockets.
type Internet struct{}

// Listen listens for TCP connections.
func (Internet) Listen(ctx context.Context, addr string) (net.Listener, error) {
	var c net.ListenConfig
	return c.Listen(ctx, "tcp", addr)
}

// ListenPacket listens for UDP datagrams.
func (Internet) ListenPacket(ctx context.Context, addr string) (PacketConn, error) {
	var c net.ListenConfig
	conn, err := c.ListenPacket(ctx, "udp", addr)
	if err != nil {
		return nil, err
	}
	udp := conn.(*net.UDPConn)
	_ = udp.SetReadBuffer(2 << 20) // best effort; the system may grant less
	return udp, nil
}

// Dial opens a TCP connection.
func (Internet) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// dialTimeout limits the time to establish a TCP connection. After the second SYN the kernel's backoff grows so long
// that a new dial notices a recovered network sooner.
const dialTimeout = 2 * time.Second

// dialWithin dials addr with a timeout.
func dialWithin(ctx context.Context, network Network, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return network.Dial(ctx, addr)
}

// listenBoth listens on the same port for TCP and UDP. For port 0 it retries, because the free TCP port that it got may
// be in use for UDP.
func listenBoth(ctx context.Context, network Network, addr string) (net.Listener, PacketConn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, nil, err
	}
	for try := 0; ; try++ {
		streams, err := network.Listen(ctx, addr)
		if err != nil {
			return nil, nil, err
		}
		_, bound, err := net.SplitHostPort(streams.Addr().String())
		if err != nil {
			return nil, nil, errors.Join(err, streams.Close())
		}
		packets, err := network.ListenPacket(ctx, net.JoinHostPort(host, bound))
		if err == nil {
			return streams, packets, nil
		}
		_ = streams.Close() // never used
		if port != "0" || try == 10 {
			return nil, nil, err
		}
	}
}

// advertise returns the address at which peers can reach a listener. The port is that of bound. The IP address is
// host's if host is set, otherwise bound's, or this machine's first private address if bound is a wildcard.
func advertise(ctx context.Context, bound net.Addr, host string) (netip.AddrPort, error) {
	b, err := netip.ParseAddrPort(bound.String())
	if err != nil {
		return netip.AddrPort{}, err
	}
	if host != "" {
		addrs, err := resolve(ctx, net.JoinHostPort(host, fmt.Sprint(b.Port())))
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("cannot resolve the host to advertise: %w", err)
		}
		if addrs[0].Addr().IsUnspecified() {
			return netip.AddrPort{}, fmt.Errorf("cannot advertise %s: peers cannot dial an unspecified address", host)
		}
		return addrs[0], nil
	}
	if ip := b.Addr().Unmap(); !ip.IsUnspecified() {
		return netip.AddrPortFrom(ip, b.Port()), nil
	}
	ip, err := privateAddr()
	return netip.AddrPortFrom(ip, b.Port()), err
}

// privateAddr returns this machine's first private address, preferring IPv4.
func privateAddr() (found netip.Addr, err error) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, err
	}
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if err != nil || !prefix.Addr().IsPrivate() {
			continue
		}
		if prefix.Addr().Is4() {
			return prefix.Addr(), nil
		}
		if !found.IsValid() {
			found = prefix.Addr()
		}
	}
	if !found.IsValid() {
		return found, errors.New("this machine has no private IP address; specify the host to advertise")
	}
	return found, nil
}
