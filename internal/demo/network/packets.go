package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"cartd/gossip"
)

// maxPackets limits the datagrams in flight from one port. Further datagrams are dropped.
const maxPackets = 1024

// packets is a loopback UDP socket that hosts reach under a virtual address.
type packets struct {
	gossip.PacketConn
	host    *Host
	address netip.AddrPort
	real    netip.AddrPort // the loopback address

	mu     sync.Mutex
	timers map[*time.Timer]struct{} // one timer per datagram in flight; nil after Close
}

// ListenPacket listens for datagrams on a port of the host's address.
func (h *Host) ListenPacket(ctx context.Context, addr string) (gossip.PacketConn, error) {
	own, err := h.parseOwnAddr(addr)
	if err != nil {
		return nil, err
	}
	bound, err := gossip.Internet{}.ListenPacket(ctx, loopback)
	if err != nil {
		return nil, err
	}
	p := &packets{PacketConn: bound, host: h, address: own, timers: make(map[*time.Timer]struct{})}
	p.real = netip.MustParseAddrPort(bound.LocalAddr().String())
	n := h.network
	n.mu.Lock()
	taken := n.packets[own] != nil
	if !taken {
		n.packets[own], n.sources[p.real] = p, p
	}
	n.mu.Unlock()
	if taken {
		return nil, errors.Join(fmt.Errorf("listen on %s: %w", addr, syscall.EADDRINUSE), bound.Close())
	}
	h.track(p)
	return p, nil
}

// ReadFromUDPAddrPort returns the next datagram and its sender's virtual address.
func (p *packets) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	size, from, err := p.PacketConn.ReadFromUDPAddrPort(b)
	n := p.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if sender := n.sources[from]; sender != nil {
		from = sender.address
	}
	return size, from, err
}

// WriteToUDPAddrPort sends a datagram. It arrives after the link's delay, unless it is lost.
func (p *packets) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	n := p.host.network
	n.mu.Lock()
	target, name := n.packets[to], n.names[to.Addr()]
	n.mu.Unlock()
	l := n.link(p.host.name, name)
	delay, lost := l.packet(len(b))
	if target == nil || lost || !p.host.isRunning() {
		return len(b), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timers == nil || len(p.timers) == maxPackets {
		return len(b), nil
	}
	sent := bytes.Clone(b)
	var timer *time.Timer
	timer = time.AfterFunc(delay, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if _, wanted := p.timers[timer]; !wanted {
			return // the socket has been closed
		}
		delete(p.timers, timer)
		if !l.isOpen() || !target.host.isRunning() {
			return
		}
		_, _ = p.PacketConn.WriteToUDPAddrPort(sent, target.real) // datagrams may be lost silently
	})
	p.timers[timer] = struct{}{}
	return len(b), nil
}

// Close closes the socket and drops its datagrams in flight.
func (p *packets) Close() error {
	p.mu.Lock()
	timers := p.timers
	p.timers = nil
	for t := range timers {
		t.Stop()
	}
	p.mu.Unlock()
	n := p.host.network
	n.mu.Lock()
	if n.packets[p.address] == p {
		delete(n.packets, p.address)
	}
	delete(n.sources, p.real)
	n.mu.Unlock()
	p.host.untrack(p)
	return p.PacketConn.Close()
}
