package network

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxSegment = 16 << 10 // bytes; the size of the largest TLS record
	maxFlight  = 512      // segments in flight per direction before the sender blocks
)

// relay carries one connection between two hosts.
type relay struct {
	near, far   *end
	there, back *link // from near to far, and from far to near
	ctx         context.Context
	cancel      context.CancelFunc
	ended       atomic.Int32 // number of ends that have stopped sending
}

// end is the relay's connection to the process on one host.
type end struct {
	net.Conn
	host *Host
}

// segment is a chunk of data in flight. A nil b marks EOF.
type segment struct {
	b   []byte
	due time.Time
}

// join starts a relay between two ends. It runs until both have closed.
func (n *Network) join(near, far *end, there, back *link) {
	r := &relay{near: near, far: far, there: there, back: back}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	near.host.track(near)
	far.host.track(far)
	n.runs.Go(func() {
		r.run()
		near.host.untrack(near)
		far.host.untrack(far)
	})
}

// run forwards data in both directions until both ends have closed.
func (r *relay) run() {
	defer r.cancel()
	var all sync.WaitGroup
	for _, d := range []struct {
		from, to *end
		link     *link
	}{{r.near, r.far, r.there}, {r.far, r.near, r.back}} {
		flight := make(chan segment, maxFlight)
		all.Go(func() { r.receive(d.from, d.link, flight) })
		all.Go(func() { r.deliver(d.to, d.link, flight) })
	}
	all.Wait()
}

// receive reads from one end and queues each segment with its delivery time. Delivery times never decrease, which
// preserves the order.
func (r *relay) receive(from *end, l *link, flight chan<- segment) {
	defer close(flight)
	b := make([]byte, maxSegment)
	var last time.Time
	for open := true; open; {
		n, err := from.Read(b)
		open = err == nil && from.host.waitRunning(r.ctx)
		s := segment{due: time.Now().Add(l.segment(n))}
		if s.due.Before(last) {
			s.due = last
		}
		last = s.due
		if open {
			s.b = bytes.Clone(b[:n])
		} else if r.ended.Add(1) == 2 {
			r.cancel() // both ends are closed, so no reader is left for the data in flight
		}
		select {
		case flight <- s:
		case <-r.ctx.Done():
			return
		}
	}
}

// deliver writes each queued segment to an end when it is due, and finally closes that end.
func (r *relay) deliver(to *end, l *link, flight <-chan segment) {
	for s := range flight {
		arrived := sleep(r.ctx, time.Until(s.due)) && l.waitOpen(r.ctx) && to.host.waitRunning(r.ctx)
		if !arrived || s.b == nil {
			break
		}
		if _, err := to.Write(s.b); err != nil {
			break
		}
	}
	_ = to.Close()
	for range flight { // discard the remaining segments
	}
}
