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
	maxSegment = 16 << 10 // bytes: a record of TLS has no more
	maxFlight  = 512      // segments that are under way, one way: then the sender waits
)

// relay is the inside of a connection between two hosts.
type relay struct {
	near, far   *end
	there, back *link // from near to far, and the other way
	ctx         context.Context
	cancel      context.CancelFunc
	ended       atomic.Int32 // ends that send no more
}

// end is one end of a relay, with the connection to the process there.
type end struct {
	net.Conn
	host *Host
}

// segment is a part of what one end sends; without bytes, the end of it.
type segment struct {
	b   []byte
	due time.Time
}

// join runs a relay between two ends, until both have closed.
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

// run passes on what either end sends until both have closed.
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

// take reads what an end sends and notes when each part of it is due at the other one: in order.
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
			r.cancel() // nobody is left to read what is under way
		}
		select {
		case flight <- s:
		case <-r.ctx.Done():
			return
		}
	}
}

// give writes to an end what is due there, and closes it in the end.
func (r *relay) deliver(to *end, l *link, flight <-chan segment) {
	for s := range flight {
		if !sleep(r.ctx, time.Until(s.due)) || !l.waitOpen(r.ctx) || !to.host.waitRunning(r.ctx) || s.b == nil {
			break
		}
		if _, err := to.Write(s.b); err != nil {
			break
		}
	}
	_ = to.Close()
	for range flight { // it will not arrive
	}
}
