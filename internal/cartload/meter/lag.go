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

// Lags keeps how long writes take until they are seen elsewhere. It may be used by any number of goroutines.
type Lags struct {
	place string // region or target: what the writes have to get to another one of

	mu            sync.Mutex
	fromAck       *hdrhistogram.Histogram
	fromSend      *hdrhistogram.Histogram
	recentFromAck *hdrhistogram.Histogram // since the last take
	unseen        int64
}

// NewLags returns those of targets in so many regions.
func NewLags(regions int) *Lags {
	place := "target"
	if regions > 1 {
		place = "region"
	}
	return &Lags{place: place, fromAck: driver.NewHistogram(), fromSend: driver.NewHistogram(), recentFromAck: driver.NewHistogram()}
}

// Add enters a write. One that was not seen counts with the time that it was awaited for, as it took no less.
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

// take returns the lags since the last call, from the answers.
func (l *Lags) take() *hdrhistogram.Histogram {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.recentFromAck
	l.recentFromAck = driver.NewHistogram()
	return h
}

// Text says in words how they are so far.
func (l *Lags) Text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	summary := result.Summarize(l.fromAck)
	return fmt.Sprintf("convergence lag: p50 %.2f ms, p99 %.2f ms, max %.2f ms, over %s writes so far", summary.P50, summary.P99, summary.Max, display.Thousands(summary.Count))
}

// Sum returns all that were entered.
func (l *Lags) Sum() *result.Convergence {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &result.Convergence{Place: l.place, FromAnswer: result.NewDistribution(l.fromAck), FromSend: result.NewDistribution(l.fromSend), Unseen: l.unseen}
}
