package overload

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Shedder decides which requests a process delays or refuses. All of its servers must share one. It is safe for concurrent use.
type Shedder struct {
	probe *probe

	busy              atomic.Bool // there is a backlog; without one, requests take no lock
	requests          atomic.Int64
	admitted, refused [Essential]atomic.Int64

	connections, overLimit atomic.Int64 // since the latest probe

	mu     sync.Mutex
	queue  queue
	report report
}

// New returns a Shedder under which reads and writes wait at most maxDelay during sustained overload. The caller must call
// [Shedder.Run].
func New(maxDelay time.Duration, log *slog.Logger) (_ *Shedder, err error) {
	s := &Shedder{queue: queue{maxDelay: maxDelay}, report: report{log: log}}
	s.probe, err = newProbe(&s.requests)
	if err != nil {
		return nil, fmt.Errorf("cannot measure the queue delay: %w", err)
	}
	return s, nil
}

// Request describes a request to a [Shedder].
type Request struct {
	Priority Priority
	// MayWait allows the request to be queued.
	MayWait bool
	// Patient means that its client may be asked to wait for more than a second after a refusal.
	Patient bool
}

// Decide admits or refuses a request, and blocks while it is queued. Call it once for every request, as early as possible.
func (s *Shedder) Decide(r Request) Decision {
	s.requests.Add(1)
	if r.Priority == Essential {
		return admission
	}

	decision := admission
	if s.busy.Load() {
		decision = s.decideDuringBacklog(r)
	}

	if decision.Admitted {
		s.admitted[r.Priority].Add(1)
	} else {
		s.refused[r.Priority].Add(1)
	}
	return decision
}

func (s *Shedder) decideDuringBacklog(r Request) Decision {
	s.mu.Lock()
	if r.Priority == Opening || !r.MayWait {
		defer s.mu.Unlock()
		return Decision{Admitted: s.queue.bypass(r.Priority)}
	}
	decision := make(chan Decision, 1)
	s.queue.add(waiter{priority: r.Priority, patient: r.Patient, since: time.Now(), decide: func(d Decision) { decision <- d }})
	s.mu.Unlock()
	return <-decision
}

// CountConnection records a client's new connection. overLimit is true if it had to wait for the connection limit, or displaced a
// connection that had carried no request. CountConnection does not block.
func (s *Shedder) CountConnection(overLimit bool) {
	s.connections.Add(1)
	if overLimit {
		s.overLimit.Add(1)
	}
}

// Run measures the queue until ctx is done. Afterward, all requests are admitted.
func (s *Shedder) Run(ctx context.Context) {
	defer s.stop()
	context.AfterFunc(ctx, func() { _ = s.probe.close() }) // a pipe has no data to lose
	for interval := calmInterval; ; {
		next, err := s.probe.measure(interval)
		if err != nil {
			return
		}
		interval = s.observe(next)
	}
}

func (s *Shedder) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue.backlog = backlog{}
	s.queue.admitAll()
}

// observe applies a sample, and returns the time until the next probe.
func (s *Shedder) observe(next sample) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()

	c := s.count(next.at)
	next.admitted = c.admittedReadsAndWrites() - s.report.latest.admittedReadsAndWrites()
	next.connections = connections{all: s.connections.Swap(0), overLimit: s.overLimit.Swap(0)}

	s.report.observe(c)
	s.queue.observe(next)
	s.busy.Store(s.queue.backlog.present)
	return s.queue.interval()
}

func (s *Shedder) count(now time.Time) counts {
	c := counts{at: now, requests: s.requests.Load()}
	for _, p := range Refusable {
		c.admitted[p] = s.admitted[p].Load()
		c.refused[p] = s.refused[p].Load()
	}
	return c
}

// Stats returns the current statistics.
func (s *Shedder) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.count(time.Now())
	return Stats{
		Target:       s.queue.maxDelay,
		Delay:        s.queue.waited + s.queue.probeDelay,
		QueuingSince: s.queue.backlog.since,
		Overloaded:   s.report.overloaded(),
		Since:        s.report.since,
		LastRefusal:  s.report.lastRefusal,
		Requests:     c.requests,
		Refused:      c.refused,
		Shares:       s.report.shares,
	}
}
