package overload

import (
	"testing"
	"time"
)

const target = 50 * time.Millisecond

// server is a model of one processor with a FIFO queue. It has equally many reads and writes.
type server struct {
	queue
	forwarded         bool // no request may wait
	reconnects        bool // the clients of saturate open a connection for each request
	impatient         bool
	cost, refusalCost time.Duration
	now               time.Time

	jobs     []job
	arrived  int
	arrivals float64 // the fraction of a request that has arrived
	credit   time.Duration

	probeDue, probeSent time.Time // the latter is zero unless a probe is in the queue
	late                time.Duration
	ahead               int64
	admitted            int64       // since the latest probe
	connections         connections // likewise

	served, refused           int
	lastRefusal               time.Time
	refusedReads              int
	longestProbe, longestWait time.Duration
	refusedOpening            bool
	refusedEarly              int
	lastWait                  time.Duration // of the latest request that was refused early, in the queue and in its client
}

type job int

const (
	arrivalJob job = iota
	releasedJob
	probeJob
)

func newServer() *server {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	return &server{
		queue: queue{maxDelay: target}, cost: 100 * time.Microsecond, refusalCost: 20 * time.Microsecond, now: now, probeDue: now,
	}
}

// run offers a multiple of the capacity for d.
func (s *server) run(load float64, d time.Duration) {
	for range d / time.Millisecond {
		s.arrive(load)
		s.work()
	}
}

// pause is like run for a process that is stopped.
func (s *server) pause(load float64, d time.Duration) {
	for range d / time.Millisecond {
		s.arrive(load)
	}
}

func (s *server) arrive(load float64) {
	s.now = s.now.Add(time.Millisecond)
	for s.arrivals += load * float64(time.Millisecond) / float64(s.cost); s.arrivals >= 1; s.arrivals-- {
		s.connections.all++
		s.jobs = append(s.jobs, arrivalJob)
	}
}

func (s *server) work() {
	if s.probeSent.IsZero() && !s.now.Before(s.probeDue) {
		s.jobs = append(s.jobs, probeJob)
		s.probeSent, s.late, s.ahead = s.now, s.now.Sub(s.probeDue), 0
	}
	for s.credit += time.Millisecond; s.credit > 0 && len(s.jobs) > 0; {
		next := s.jobs[0]
		s.jobs = s.jobs[1:]
		switch next {
		case probeJob:
			s.receiveProbe()
		case releasedJob:
			s.serve()
		case arrivalJob:
			s.admit()
		}
	}
	s.credit = min(s.credit, 0)
}

func (s *server) admit() {
	s.ahead++
	s.arrived++
	s.credit -= s.refusalCost
	p, since := Read+Priority(s.arrived%2), s.now
	switch {
	case !s.backlog.present, s.forwarded && s.bypass(p):
		s.serve()
	case s.forwarded:
		s.refuse(p)
	default:
		s.add(waiter{priority: p, patient: !s.impatient, since: since, decide: func(d Decision) {
			if d.Wait > 0 {
				s.refusedEarly++
				s.lastWait = s.now.Sub(since) + d.Wait
			}
			if !d.Admitted {
				s.refuse(p)
				return
			}
			s.longestWait = max(s.longestWait, s.now.Sub(since))
			s.jobs = append(s.jobs, releasedJob)
		}})
	}
}

func (s *server) serve() {
	s.served++
	s.admitted++
	s.credit -= s.cost - s.refusalCost
}

func (s *server) refuse(p Priority) {
	s.refused++
	s.lastRefusal = s.now
	if p == Read {
		s.refusedReads++
	}
}

func (s *server) receiveProbe() {
	delay := s.now.Sub(s.probeSent)
	s.observe(sample{at: s.now, delay: delay, ahead: s.ahead, late: s.late, admitted: s.admitted, connections: s.connections})
	s.admitted, s.connections = 0, connections{}
	s.longestProbe = max(s.longestProbe, delay)
	s.refusedOpening = s.refusedOpening || !s.bypass(Opening)
	s.probeSent, s.probeDue = time.Time{}, s.now.Add(s.interval())
}

// saturate keeps a request of each connection at the server for d.
func (s *server) saturate(connections int, d time.Duration) {
	for range d / time.Millisecond {
		s.arrive(0)
		for range connections - len(s.jobs) - len(s.waiters) {
			s.jobs = append(s.jobs, arrivalJob)
			if s.reconnects {
				s.connections.all++
			}
		}
		s.work()
	}
}

func TestCrowdWaitsBehindPurchases(t *testing.T) {
	s := newServer()
	s.maxDelay = time.Second
	s.saturate(8000, 5*time.Second)
	s.served, s.longestProbe = 0, 0
	s.saturate(8000, 10*time.Second)
	if s.refused > 0 || s.served < 99_000 || s.longestProbe > 2*target || !s.backlog.sustained() {
		t.Errorf("%d refused and %d served; purchases waited %v; sustained: %v", s.refused, s.served, s.longestProbe, s.backlog.sustained())
	}
}

func TestNoServedRequestWaitsLongerThanTheMaximum(t *testing.T) {
	for _, limit := range []time.Duration{target, time.Second, MaxDelay} {
		s := newServer()
		s.maxDelay = limit
		s.cost, s.refusalCost = 3*s.cost, 3*s.refusalCost // keeps the queue below maxWaiting
		s.run(1.2, 30*time.Second)
		s.longestWait = 0
		s.run(1.2, 10*time.Second)
		if s.refused == 0 || s.longestWait > limit+target || s.longestWait < limit/2 {
			t.Errorf("%v: %d were refused, and the others waited up to %v", limit, s.refused, s.longestWait)
		}
	}
}

func TestOwnerRefusesForwardedRequests(t *testing.T) {
	for _, limit := range []time.Duration{target, time.Second} {
		s := newServer()
		s.maxDelay, s.forwarded = limit, true
		s.run(1.5, 6*time.Second)
		s.served, s.longestProbe, s.refusedOpening = 0, 0, false
		s.run(1.5, 10*time.Second)
		if s.served < 80_000 || s.longestProbe > saturatedDelay || s.refusedOpening {
			t.Errorf("%v: served %d, with a delay of up to %v; refused an opening: %v", limit, s.served, s.longestProbe, s.refusedOpening)
		}
	}
}

func TestOverloadIsRefusedJustEnough(t *testing.T) {
	for _, load := range []float64{1.1, 1.5, 2, 3} {
		s := newServer()
		s.run(load, 4*time.Second)
		if !s.backlog.sustained() {
			t.Fatalf("load %v: not overloaded after 4 s", load)
		}
		// The replies of peers and of the ledger wait in this queue.
		if s.longestProbe > 10*target {
			t.Errorf("load %v: the delay reached %v at the onset", load, s.longestProbe)
		}
		const period = 10 * time.Second
		s.served, s.longestProbe = 0, 0
		s.run(load, period)
		refusalShare := float64(s.refusalCost) / float64(s.cost)
		possible := (1 - load*refusalShare) / (1 - refusalShare) * float64(period/s.cost)
		if float64(s.served) < 0.95*possible || s.longestProbe > 2*target {
			t.Errorf("load %v: served %d of %.0f possible requests, with a delay of up to %v", load, s.served, possible, s.longestProbe)
		}
		if s.refusedOpening || s.refusedReads <= s.refused/2 {
			t.Errorf("load %v: %d of %d refusals were of reads; refused an opening: %v", load, s.refusedReads, s.refused, s.refusedOpening)
		}

		ended := s.now
		s.run(0.5, 5*time.Second)
		if after := s.lastRefusal.Sub(ended); after > 3*time.Second || s.interval() != calmInterval {
			t.Errorf("load %v: refused for another %v, and ended with %+v", load, after, s.backlog)
		}
	}
}

func TestClientsThatRetryAtOnceAreStillServed(t *testing.T) {
	const connections = 4000
	s := newServer()
	s.saturate(connections, 6*time.Second)
	const period = 10 * time.Second
	s.served, s.longestProbe = 0, 0
	s.saturate(connections, period)
	if capacity := int(period / s.cost); s.served < capacity/3 || s.longestProbe > 2*target {
		t.Errorf("served %d requests of a capacity of %d, with a delay of up to %v", s.served, capacity, s.longestProbe)
	}
}

func TestOpeningsAreRefusedLast(t *testing.T) {
	s := newServer()
	s.run(5.5, 20*time.Second) // the refusals alone exceed the capacity
	s.served, s.refused = 0, 0
	s.run(5.5, 5*time.Second)
	if s.served > s.refused/1000 || s.bypass(Opening) || !s.bypass(Essential) {
		t.Errorf("%d served and %d refused; admits openings: %v; admits payments: %v", s.served, s.refused, s.bypass(Opening), s.bypass(Essential))
	}
}

func TestNotOverload(t *testing.T) {
	for name, load := range map[string]func(*server){
		"nearly the capacity": func(s *server) { s.run(0.95, time.Minute) },
		"a burst":             func(s *server) { s.run(2, time.Second/2) },
		"a burst every few seconds": func(s *server) {
			for range 10 {
				s.run(2, time.Second/2)
				s.run(0.2, 2*time.Second)
			}
		},
		"a pause":      func(s *server) { s.pause(0.5, time.Second) },
		"a long pause": func(s *server) { s.pause(0.5, 3*time.Second) },
	} {
		for offset := time.Duration(0); offset < calmInterval; offset += 10 * time.Millisecond { // against the probes
			s := newServer()
			s.run(0.1, time.Second+offset)
			load(s)
			s.run(0.5, 10*time.Second)
			if s.refused > 0 || len(s.waiters) > 0 || s.interval() != calmInterval {
				t.Errorf("%s, offset %v: %d refused, %d still waiting, %+v", name, offset, s.refused, len(s.waiters), s.backlog)
			}
		}
	}
}

func TestPausedJobIsNotRefused(t *testing.T) {
	const connections = 1000
	for _, pause := range []time.Duration{time.Second, 4900 * time.Millisecond, 7 * time.Second, 25 * time.Second} {
		for offset := time.Duration(0); offset < maxTarget+busyInterval; offset += 5 * time.Millisecond { // against the probes
			s := newServer()
			s.maxDelay = MaxDelay
			s.saturate(connections, 3*time.Second+offset)
			s.pause(0, pause)
			s.saturate(connections, 3*time.Second)
			if s.refused > 0 || s.refusedOpening {
				t.Errorf("pause of %v, offset %v: %d refused; refused an opening: %v", pause, offset, s.refused, s.refusedOpening)
			}
		}
	}
}

func TestOnlyOnePauseIsExcused(t *testing.T) {
	s := newServer()
	s.maxDelay = MaxDelay
	s.saturate(8000, 3*time.Second)
	for range 10 {
		s.pause(0, longPause)
		s.saturate(8000, 5*maxTarget)
	}
	const limit = MaxDelay + 2*longPause // a released request can meet one more pause before it is served
	if s.refused == 0 || s.longestWait > limit {
		t.Errorf("%d were refused, and the others waited up to %v", s.refused, s.longestWait)
	}
}

func TestFewConnectionsAreNeverOverload(t *testing.T) {
	c, now := backlog{}, time.Now()
	for range 1000 {
		const delay = 400 * time.Millisecond // 64 dear requests
		now = now.Add(delay)
		c.observe(sample{at: now, delay: delay, ahead: 2 * 64}, 0, target)
		if c.present {
			t.Fatal("got a backlog")
		}
	}
}

// A proxy with a limited pool hands its backlog over slowly, so the node cannot see it drain.
func TestPauseExtendsTheGrace(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second} {
		c, began := backlog{}, time.Now()
		now := began
		c.observe(sample{at: now, late: pause}, 0, target)
		for !c.sustained() {
			now = now.Add(target)
			c.observe(sample{at: now, delay: target, ahead: 300}, 1000, target)
		}
		if got, want := now.Sub(began), max(grace, 2*pause); got < want || got > want+3*target {
			t.Errorf("after a pause of %v, refusals began after %v, want %v", pause, got, want)
		}
	}
}
