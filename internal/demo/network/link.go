package network

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// jitter is by how much a delay is longer than the shortest, on average, as a share of it.
	jitter = 0.02
	// resendAfter is how long a sender waits, beyond a round trip, for the acknowledgement of what was lost, the first time:
	// as Linux does. Then it waits twice as long.
	resendAfter = 200 * time.Millisecond
	maxResends  = 6
)

// link is one direction between two hosts.
type link struct {
	mu      sync.Mutex
	is      Link
	flapped bool // it flaps, and is cut at present
	traffic Traffic
	random  *rand.Rand
	changed chan struct{} // closed when another one takes its place: the link may be open
}

func (l *link) change(change func(*Link)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.is)
	l.flapped = l.flapped && l.is.Flap
	l.signal()
}

// flap cuts the link if it flaps, or opens it.
func (l *link) flap(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.is.Flap {
		l.flapped = cut
		l.signal()
	}
}

// signal has those look again who wait for the link. The mutex is held.
func (l *link) signal() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *link) look() (Link, Traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.is, l.traffic
}

// isCut reports whether nothing passes. The mutex is held.
func (l *link) isCut() bool { return l.is.Cut || l.flapped || l.is.Loss >= 1 }

// isOpen reports whether something passes.
func (l *link) isOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.isCut()
}

// pass returns when a segment that is due has passed, or false when the context ended. Where it finds the link cut, it is
// sent again when that is open.
func (l *link) pass(ctx context.Context) bool {
	for {
		l.mu.Lock()
		cut, changed := l.isCut(), l.changed
		l.mu.Unlock()
		if !cut {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
		if l.isOpen() && !sleep(ctx, l.segment(0)) {
			return false
		}
	}
}

// packet returns how long a datagram takes, or that it is lost.
func (l *link) packet(bytes int) (delay time.Duration, lost bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count(bytes)
	return l.delay() + l.is.Through.pass(bytes), l.isCut() || l.random.Float64() < l.is.Loss
}

// segment returns how long a part of a connection takes, which is sent again until it arrives.
func (l *link) segment(bytes int) (delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count(bytes)
	delay = l.delay() + l.is.Through.pass(bytes)
	wait := 2*l.is.Delay + resendAfter
	for range maxResends {
		if l.random.Float64() >= l.is.Loss {
			break
		}
		delay += wait
		wait *= 2
	}
	return delay
}

func (l *link) delay() time.Duration {
	return time.Duration(float64(l.is.Delay) * (1 + jitter*(l.random.ExpFloat64()-1)))
}

func (l *link) count(bytes int) {
	l.traffic.Messages++
	l.traffic.Bytes += uint64(bytes)
}
