package network

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// jitter is the mean random part of a delay, as a fraction of the configured delay.
	jitter = 0.02
	// resendAfter is the first retransmission timeout beyond one round trip, as on Linux. The timeout doubles with each
	// retransmission.
	resendAfter = 200 * time.Millisecond
	maxResends  = 6
)

// link carries traffic from one host to another, in one direction.
type link struct {
	mu       sync.Mutex
	settings Link
	flapped  bool // the link is flapping and currently in its cut phase
	traffic  Traffic
	random   *rand.Rand
	changed  chan struct{} // closed and replaced whenever the link may have opened
}

func (l *link) change(change func(*Link)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(&l.settings)
	l.flapped = l.flapped && l.settings.Flap
	l.signalLocked()
}

// flap switches a flapping link to its cut or open phase. It does not affect other links.
func (l *link) flap(cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settings.Flap {
		l.flapped = cut
		l.signalLocked()
	}
}

// signalLocked wakes the goroutines that wait for the link to open. l.mu must be held.
func (l *link) signalLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *link) snapshot() (Link, Traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.settings, l.traffic
}

// isCutLocked reports whether the link blocks all traffic. l.mu must be held.
func (l *link) isCutLocked() bool { return l.settings.Cut || l.flapped || l.settings.Loss >= 1 }

// isOpen reports whether traffic can pass.
func (l *link) isOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.isCutLocked()
}

// waitOpen blocks until a due segment can pass, and returns false if ctx ends first. If the link was cut, the segment
// is retransmitted once it opens, which adds another delay.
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

// packet counts a datagram, and returns its delay and whether it is lost.
func (l *link) packet(bytes int) (delay time.Duration, lost bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countLocked(bytes)
	return l.delayLocked(), l.isCutLocked() || l.random.Float64() < l.settings.Loss
}

// segment counts a TCP segment and returns its delay. A lost segment is retransmitted, so loss only adds delay.
func (l *link) segment(bytes int) (delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countLocked(bytes)
	delay = l.delayLocked()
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
