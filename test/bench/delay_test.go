//go:build release && linux

package bench

import (
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
)

// delayProxy listens on a loopback address and relays connections to a local server, adding a delay in both directions.
type delayProxy struct {
	tb    testing.TB
	host  string
	delay time.Duration
	late  *delayErrors
}

// delayErrors records by how much a delayProxy overshot its delay because the machine was busy.
type delayErrors struct {
	mu    sync.Mutex
	times []time.Duration
}

func (l *delayErrors) add(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = append(l.times, d)
}

func (l *delayErrors) take() []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	times := l.times
	l.times = nil
	return times
}

func (l *delayErrors) mean() (sum time.Duration) {
	times := l.take()
	for _, d := range times {
		sum += d
	}
	return sum / time.Duration(max(1, len(times)))
}

// relay connects the clients of listener to an address until the test ends.
func (d *delayProxy) relay(listener net.Listener, network, address string) {
	d.relayWith(listener, network, address, func(net.Conn) (time.Duration, bool) { return d.delay, true })
}

// relayWith is like relay, but delayOf chooses the delay of each connection, or rejects it.
func (d *delayProxy) relayWith(listener net.Listener, network, address string, delayOf func(net.Conn) (time.Duration, bool)) {
	var running sync.WaitGroup
	var mu sync.Mutex
	var open []net.Conn
	running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return // the listener is closed
			}
			delay, accepted := delayOf(in)
			if !accepted {
				_ = in.Close()
				continue
			}
			out, err := net.Dial(network, address)
			if err != nil {
				_ = in.Close() // the dialer sees the node as down
				continue
			}
			mu.Lock()
			open = append(open, in, out)
			mu.Unlock()
			running.Go(func() { d.pipe(out, in, delay) })
			running.Go(func() { d.pipe(in, out, delay) })
		}
	})
	d.tb.Cleanup(func() {
		_ = listener.Close()
		mu.Lock()
		for _, c := range open {
			_ = c.Close()
		}
		mu.Unlock()
		running.Wait()
	})
}

// chunk is the data of one read and the time at which to deliver it.
type chunk struct {
	b   []byte
	due time.Time
}

// pipe copies from one connection to the other. It delays every byte by the same time, however much data is in flight.
func (d *delayProxy) pipe(to, from net.Conn, delay time.Duration) {
	queue := make(chan chunk, 1<<16)
	go func() {
		defer close(queue)
		b := make([]byte, 16<<10)
		for {
			n, err := from.Read(b)
			if n > 0 {
				queue <- chunk{slices.Clone(b[:n]), time.Now().Add(delay)}
			}
			if err != nil {
				return
			}
		}
	}()
	for c := range queue {
		for left := time.Until(c.due); left > 0; left = time.Until(c.due) {
			driver.Sleep(left)
		}
		d.late.add(time.Since(c.due))
		if _, err := to.Write(c.b); err != nil {
			break
		}
	}
	_, _ = to.Close(), from.Close() // closing one side closes the other
	for range queue {               // drain the queue, so that the reader can exit
	}
}
