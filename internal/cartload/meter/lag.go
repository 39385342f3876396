package meter

import (
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/checker"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/result"
)

// Lags records convergence lag: the time until a write is visible at another target. It is safe for concurrent use.
type Lags struct {
	place string // "region" or "target": the kind of place that a write must reach

	mu            sync.Mutex
	fromAck       *hdrhistogram.Histogram
	fromSend      *hdrhistogram.Histogram
	recentFromAck *hdrhistogram.Histogram // reset by take
	unseen        int64
}

// NewLags returns an empty Lags for targets in the given number of regions.
func NewLags(regions int) *Lags {
	place := "target"
	if regions > 1 {
		place = "region"
	}
	return &Lags{place: place, fromAck: driver.NewHistogram(), fromSend: driver.NewHistogram(), recentFromAck: driver.NewHistogram()}
}

// Add records one write. A write that was never seen counts with the time spent waiting for it, which is a lower bound.
func (l *Lags) Add(s checker.Sighting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := s.Shown
	if seen.IsZero() {
		l.unseen++
		seen = time.Now()
	}
	driver.Record(l.fromAck, seen.Sub(s.Acknowledged))
	driver.Record(l.recentFromAck, seen.Sub(s.Acknowledged))
	driver.Record(l.fromSend, seen.Sub(s.Sent))
}

// take returns the lags, measured from the acknowledgement, that were recorded since the previous call.
func (l *Lags) take() *hdrhistogram.Histogram {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.recentFromAck
	l.recentFromAck = driver.NewHistogram()
	return h
}

// Text summarizes the lags so far in one line.
func (l *Lags) Text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	summary := result.Summarize(l.fromAck)
	return fmt.Sprintf("convergence lag: p50 %.2f ms, p99 %.2f ms, max %.2f ms, over %s writes so far",
		summary.P50, summary.P99, summary.Max, display.Thousands(summary.Count))
}

// Sum returns all recorded lags.
func (l *Lags) Sum() *result.Convergence {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &result.Convergence{
		Place:      l.place,
		FromAnswer: result.NewDistribution(l.fromAck),
		FromSend:   result.NewDistribution(l.fromSend),
		Unseen:     l.unseen,
	}
}
