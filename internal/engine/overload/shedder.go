package overload

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// summaryInterval separates the log lines about refusals.
const summaryInterval = 10 * time.Second

// Shedder decides which requests a process refuses. All of its servers must share one. It is safe for concurrent use.
type Shedder struct {
	log   *slog.Logger
	probe *probe
	room  waitingRoom

	requests atomic.Int64
	level    atomic.Uint64 // the bits of a float64
	refused  [Essential]atomic.Int64

	mu          sync.Mutex
	controller  controller
	lastRefusal time.Time
	since       time.Time // see Stats
	summarized  Stats     // as of the latest summary
	summaryAt   time.Time
}

// New returns a Shedder that keeps the queue delay near target. The caller must call [Shedder.Run].
func New(target time.Duration, log *slog.Logger) (_ *Shedder, err error) {
	s := &Shedder{log: log, controller: controller{target: target}}
	s.probe, err = newProbe(&s.requests)
	if err != nil {
		return nil, fmt.Errorf("cannot measure the queue delay: %w", err)
	}
	return s, nil
}

// Admit reports whether a request may proceed. Call it once for every request, as early as possible. If mayWait is true, it blocks
// while the request is deferred.
func (s *Shedder) Admit(p Priority, mayWait bool) bool {
	s.requests.Add(1)
	level := math.Float64frombits(s.level.Load())
	admitted := level == 0 || rand.Float64() >= p.share(level)
	if mayWait && p < Opening {
		admitted = s.room.wait() && admitted
	}
	if !admitted {
		s.refused[p].Add(1)
	}
	return admitted
}

// Run measures the queue until ctx is done. Afterward, all requests are admitted.
func (s *Shedder) Run(ctx context.Context) {
	defer s.level.Store(0)
	defer func() { s.room.close(true, time.Now()) }()
	context.AfterFunc(ctx, func() { _ = s.probe.close() }) // a pipe has no data to lose
	for interval := calmInterval; ; {
		next, err := s.probe.measure(interval)
		if err != nil {
			return
		}
		interval = s.observe(next)
	}
}

// observe applies a sample, and returns the time until the next probe.
func (s *Shedder) observe(next sample) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.controller
	next.deferred = s.room.len()
	c.observe(next)
	s.level.Store(math.Float64bits(c.level))
	s.reportLocked(next.at)
	admitted := c.level < writesLevel // below that, Admit has already refused the right share
	if c.defers() {
		s.room.release(int(c.batch), admitted, next.at)
	} else {
		s.room.close(admitted, next.at)
	}
	return c.interval()
}

// reportLocked logs the start of an overload, its refusals at intervals, and its end. An overload that resumes within an interval
// counts as the same one.
func (s *Shedder) reportLocked(now time.Time) {
	if s.controller.level > 0 {
		s.lastRefusal = now
	}
	if s.since.IsZero() {
		if s.controller.state == overloaded {
			s.since, s.summaryAt, s.summarized = now, now, s.statsLocked()
			s.log.Warn("overloaded; refusing a share of requests, reads first; add nodes or cores if this lasts")
		}
		return
	}
	if now.Sub(s.summaryAt) < summaryInterval {
		return
	}
	if !s.lastRefusal.After(s.summaryAt) {
		s.log.Info("no longer overloaded", "lasted", s.lastRefusal.Sub(s.since).Round(time.Second).String())
		s.since = time.Time{}
		return
	}
	stats := s.statsLocked()
	refused := func(p Priority) int64 { return stats.Refused[p] - s.summarized.Refused[p] }
	s.log.Warn("refused requests because of overload", "period", now.Sub(s.summaryAt).Round(time.Second).String(),
		"requests", stats.Requests-s.summarized.Requests, "reads", refused(Read), "writes", refused(Write), "openings", refused(Opening))
	s.summaryAt, s.summarized = now, stats
}

// Stats describes a [Shedder].
type Stats struct {
	Target, Delay time.Duration // Delay is that of the latest probe
	Overloaded    bool
	Since         time.Time // when the overload began, if Overloaded
	LastRefusal   time.Time // zero if the process has never been overloaded

	Requests int64              // since startup, including the refused ones
	Refused  [Essential]int64   // since startup, by priority
	Shares   [Essential]float64 // that are being refused, by priority
}

// Stats returns the current statistics.
func (s *Shedder) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.statsLocked()
}

func (s *Shedder) statsLocked() Stats {
	c := &s.controller
	stats := Stats{
		Target: c.target, Delay: c.previous.delay, Overloaded: c.state == overloaded, Since: s.since, LastRefusal: s.lastRefusal,
		Requests: s.requests.Load(),
	}
	for _, p := range Refusable {
		stats.Refused[p], stats.Shares[p] = s.refused[p].Load(), p.share(c.level)
	}
	return stats
}
