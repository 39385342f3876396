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
	var running sync.WaitGroup
	var mu sync.Mutex
	var open []net.Conn
	running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return // the listener is closed
			}
			out, err := net.Dial(network, address)
			if err != nil {
				_ = in.Close() // the dialer sees the node as down
				continue
			}
			mu.Lock()
			open = append(open, in, out)
			mu.Unlock()
			running.Go(func() { d.pipe(out, in) })
			running.Go(func() { d.pipe(in, out) })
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

// pipe copies from one connection to the other. It delays every byte by d.delay, however much data is in flight.
func (d *delayProxy) pipe(to, from net.Conn) {
	queue := make(chan chunk, 1<<16)
	go func() {
		defer close(queue)
		b := make([]byte, 16<<10)
		for {
			n, err := from.Read(b)
			if n > 0 {
				queue <- chunk{slices.Clone(b[:n]), time.Now().Add(d.delay)}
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
