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
	mu       sync.Mutex
	settings Link
	flapped  bool // it flaps, and is cut at present
	traffic  Traffic
	random   *rand.Rand
	changed  chan struct{} // closed when another one takes its place: the link may be open
}

func (l *link) change(change func(*Link)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.settings)
	l.flapped = l.flapped && l.settings.Flap
	l.signalLocked()
}

// flap cuts the link if it flaps, or opens it.
func (l *link) flap(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settings.Flap {
		l.flapped = cut
		l.signalLocked()
	}
}

// signal has those look again who wait for the link. The mutex is held.
func (l *link) signalLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *link) snapshot() (Link, Traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.settings, l.traffic
}

// isCut reports whether nothing passes. The mutex is held.
func (l *link) isCutLocked() bool { return l.settings.Cut || l.flapped || l.settings.Loss >= 1 }

// isOpen reports whether something passes.
func (l *link) isOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.isCutLocked()
}

// pass returns when a segment that is due has passed, or false when the context ended. Where it finds the link cut, it is
// sent again when that is open.
func (l *link) waitOpen(ctx context.Context) bool {
	for {
		l.mu.Lock()
		cut, changed := l.isCutLocked(), l.changed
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
	l.countLocked(bytes)
	return l.delayLocked() + l.settings.Through.pass(bytes), l.isCutLocked() || l.random.Float64() < l.settings.Loss
}

// segment returns how long a part of a connection takes, which is sent again until it arrives.
func (l *link) segment(bytes int) (delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countLocked(bytes)
	delay = l.delayLocked() + l.settings.Through.pass(bytes)
	wait := 2*l.settings.Delay + resendAfter
	for range maxResends {
		if l.random.Float64() >= l.settings.Loss {
			break
		}
		delay += wait
		wait *= 2
	}
	return delay
}

func (l *link) delayLocked() time.Duration {
	return time.Duration(float64(l.settings.Delay) * (1 + jitter*(l.random.ExpFloat64()-1)))
}

func (l *link) countLocked(bytes int) {
	l.traffic.Messages++
	l.traffic.Bytes += uint64(bytes)
}
