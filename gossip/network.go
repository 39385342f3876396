package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// Network is what a node does its I/O through: the Internet, or one in its place that can be slowed down and cut. Addresses
// are host:port. A context is that of the call, and not of what it returns.
type Network interface {
	// Listen listens for connections; port 0 is any.
	Listen(ctx context.Context, addr string) (net.Listener, error)
	// ListenPacket listens for datagrams.
	ListenPacket(ctx context.Context, addr string) (PacketConn, error)
	// Dial opens a connection.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// PacketConn sends and receives datagrams, as a *net.UDPConn does.
type PacketConn interface {
	ReadFromUDPAddrPort(b []byte) (n int, from netip.AddrPort, err error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
	LocalAddr() net.Addr
	Close() error
}

// Internet is the network that there is: TCP and UDP.
type Internet struct{}

// Listen listens for TCP.
func (Internet) Listen(ctx context.Context, addr string) (net.Listener, error) {
	var c net.ListenConfig
	return c.Listen(ctx, "tcp", addr)
}

// ListenPacket listens for UDP.
func (Internet) ListenPacket(ctx context.Context, addr string) (PacketConn, error) {
	var c net.ListenConfig
	conn, err := c.ListenPacket(ctx, "udp", addr)
	if err != nil {
		return nil, err
	}
	udp := conn.(*net.UDPConn)
	_ = udp.SetReadBuffer(2 << 20) // as much as the system grants
	return udp, nil
}

// Dial opens a connection of TCP.
func (Internet) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// dialTime is how long the connection of a link may take to be made: beyond the second packet the kernel would wait too
// long with the next one, for a network that is back.
const dialTimeout = 2 * time.Second

// dialWithin opens a connection within a time.
func dialWithin(ctx context.Context, network Network, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return network.Dial(ctx, addr)
}

// listenBoth listens on one port of TCP and UDP. Where it may be any, one that is free for the one may be
// taken for the other.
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
		_ = streams.Close() // it has done nothing yet
		if port != "0" || try == 10 {
			return nil, nil, err
		}
	}
}

// advertise returns the address that others reach a listener at: that of the host, which may be empty;
// the address that it is bound to; or where that is any, the first private one of this machine.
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

// privateAddr returns the first private address of this machine, of IPv4 where there is one.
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
