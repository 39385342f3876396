package wan

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/testutil"
)

const (
	mtu = 1500
	// byteTime makes the rate 50 Mbit/s in each direction.
	byteTime = 8 * time.Second / 50_000_000
	// maxQueueing is the size of the router's buffer. A packet that would wait longer for the line is dropped.
	maxQueueing = 100 * time.Millisecond
	maxInFlight = 1 << 14 // packets in each direction
)

// Conditions describe both directions of a link. The zero value has no delay and no loss.
type Conditions struct {
	RoundTrip time.Duration
	Loss      float64 // the probability that a packet is dropped
}

// Blackout drops all packets, without an error for their senders.
var Blackout = Conditions{Loss: 1}

// Link is a line between two namespaces. It is safe for concurrent use.
type Link struct {
	Ends [2]*End

	mu         sync.Mutex
	conditions Conditions
	random     *rand.Rand
	firewall   firewall
	busyUntil  [2]time.Time // when each end's queued packets will have left
	bytes      int64
}

type packet struct {
	data    []byte
	arrival time.Time
}

// New returns a link that is removed when the test ends. It skips the test without root or a TUN device.
func New(tb testing.TB) *Link {
	tb.Helper()
	skipUnlessSupported(tb)
	removeStale()

	l := &Link{
		Ends:     [2]*End{newEnd(tb, "198.18.0.1"), newEnd(tb, "198.18.0.2")},
		random:   testutil.Rand(tb),
		firewall: make(firewall),
	}
	l.SetCongestionControl("cubic") // the default of Linux distributions, which this machine may have changed

	// The test's own context ends before its cleanups, which may still need the link.
	ctx, cancel := context.WithCancel(context.WithoutCancel(tb.Context()))
	var running sync.WaitGroup
	for from := range l.Ends {
		inFlight := make(chan packet, maxInFlight)
		running.Go(func() { l.collect(from, inFlight) })
		running.Go(func() { deliver(ctx, inFlight, l.Ends[1-from]) })
	}
	tb.Cleanup(func() {
		cancel()
		for _, e := range l.Ends {
			e.check(e.tun.Close())
		}
		running.Wait()
	})
	return l
}

// Set changes the conditions for packets that are sent from now on.
func (l *Link) Set(c Conditions) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conditions = c
}

// ForgetConnections makes the firewall silently drop all further packets of the current TCP connections, as after its restart.
func (l *Link) ForgetConnections() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.firewall)
}

// SetCongestionControl selects the algorithm, such as "bbr", for new TCP connections across the link.
func (l *Link) SetCongestionControl(name string) {
	for i, e := range l.Ends {
		e.IP(e.tb, "route", "replace", l.Ends[1-i].Address, "dev", device, "congctl", name)
	}
}

// Bytes returns the size of all IP packets that both ends have sent, including dropped ones.
func (l *Link) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// collect reads the packets that an end sends, until its device is closed.
func (l *Link) collect(from int, inFlight chan<- packet) {
	defer close(inFlight)
	end := l.Ends[from]
	buffer := make([]byte, mtu)
	for {
		n, err := end.tun.Read(buffer)
		if err != nil {
			if !errors.Is(err, os.ErrClosed) {
				end.tb.Errorf("the link is broken: %v", err)
			}
			return
		}

		if arrival, ok := l.schedule(from, buffer[:n]); ok {
			inFlight <- packet{bytes.Clone(buffer[:n]), arrival}
		}
	}
}

// schedule returns the time at which a packet arrives, or false if it is dropped.
func (l *Link) schedule(from int, data []byte) (arrival time.Time, ok bool) {
	if !isIPv4(data) {
		return time.Time{}, false
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytes += int64(len(data))

	now := time.Now()
	queueing := max(0, l.busyUntil[from].Sub(now))
	lost := l.random.Float64() < l.conditions.Loss
	if lost || queueing > maxQueueing || !l.firewall.admit(data) {
		return time.Time{}, false
	}

	l.busyUntil[from] = now.Add(queueing + time.Duration(len(data))*byteTime)
	return l.busyUntil[from].Add(l.conditions.RoundTrip / 2), true
}

func deliver(ctx context.Context, inFlight <-chan packet, to *End) {
	for p := range inFlight {
		retry.Sleep(ctx, time.Until(p.arrival))
		_, _ = to.tun.Write(p.data) // a failure is one more lost packet
	}
}
