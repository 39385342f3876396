package overload

import (
	"testing"
	"time"
)

const target = 50 * time.Millisecond

// server is a model of one processor with a FIFO queue. It has equally many reads and writes.
type server struct {
	controller
	cost, refusalCost time.Duration
	now               time.Time

	queue    []job
	deferred int
	arrivals float64 // the fraction of a request that has arrived
	owed     float64 // the fraction of a request that is to be refused
	credit   time.Duration

	probeDue, probeSent time.Time // the latter is zero unless a probe is in the queue
	late                time.Duration
	ahead               int64

	served, refused int
	lastRefusal     time.Time
	maxDelay        time.Duration
	maxLevel        float64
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
		controller: controller{target: target}, cost: 100 * time.Microsecond, refusalCost: 20 * time.Microsecond, now: now, probeDue: now,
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
		s.queue = append(s.queue, arrivalJob)
	}
}

func (s *server) work() {
	if s.probeSent.IsZero() && !s.now.Before(s.probeDue) {
		s.queue = append(s.queue, probeJob)
		s.probeSent, s.late, s.ahead = s.now, s.now.Sub(s.probeDue), 0
	}
	for s.credit += time.Millisecond; s.credit > 0 && len(s.queue) > 0; {
		next := s.queue[0]
		s.queue = s.queue[1:]
		switch next {
		case probeJob:
			s.receiveProbe()
		case releasedJob:
			s.decide()
		case arrivalJob:
			s.admit()
		}
	}
	s.credit = min(s.credit, 0)
}

func (s *server) admit() {
	s.ahead++
	s.credit -= s.refusalCost
	if s.defers() {
		s.deferred++
		return
	}
	s.decide()
}

// decide refuses or serves a request, according to the level.
func (s *server) decide() {
	s.owed += (Read.share(s.level) + Write.share(s.level)) / 2
	if s.owed >= 1 {
		s.owed--
		s.refused, s.lastRefusal = s.refused+1, s.now
		return
	}
	s.served++
	s.credit -= s.cost - s.refusalCost
}

func (s *server) receiveProbe() {
	delay := s.now.Sub(s.probeSent)
	s.observe(sample{at: s.now, delay: delay, ahead: s.ahead, late: s.late, deferred: s.deferred})
	s.maxDelay, s.maxLevel = max(s.maxDelay, delay), max(s.maxLevel, s.level)
	s.probeSent, s.probeDue = time.Time{}, s.now.Add(s.interval())

	released := s.deferred
	if s.defers() {
		released = min(released, int(s.batch))
	}
	s.deferred -= released
	for range released {
		s.queue = append(s.queue, releasedJob)
	}
}

func TestOverloadIsRefusedJustEnough(t *testing.T) {
	for _, load := range []float64{1.1, 1.5, 2, 3} {
		s := newServer()
		s.run(load, 4*time.Second)
		if s.state != overloaded {
			t.Fatalf("load %v: not overloaded after 4 s", load)
		}
		// The replies of peers and of the ledger wait in this queue.
		if s.maxDelay > 10*target {
			t.Errorf("load %v: the delay reached %v at the onset", load, s.maxDelay)
		}
		const period = 10 * time.Second
		s.served, s.maxDelay = 0, 0
		s.run(load, period)
		refusalShare := float64(s.refusalCost) / float64(s.cost)
		possible := (1 - load*refusalShare) / (1 - refusalShare) * float64(period/s.cost)
		if float64(s.served) < 0.95*possible || s.maxDelay > 2*target {
			t.Errorf("load %v: served %d of %.0f possible requests, with a delay of up to %v", load, s.served, possible, s.maxDelay)
		}
		if share := Opening.share(s.maxLevel); share > 0 {
			t.Errorf("load %v: refused up to %v of the openings", load, share)
		}

		ended := s.now
		s.run(0.5, 5*time.Second)
		if after := s.lastRefusal.Sub(ended); after > 3*time.Second || s.state != calm {
			t.Errorf("load %v: refused for another %v, and ended in state %d", load, after, s.state)
		}
	}
}

func TestClientsThatRetryAtOnceAreStillServed(t *testing.T) {
	const connections = 4000
	s := newServer()
	storm := func(d time.Duration) {
		for range d / time.Millisecond {
			s.arrive(0)
			for range connections - len(s.queue) - s.deferred {
				s.queue = append(s.queue, arrivalJob)
			}
			s.work()
		}
	}
	storm(6 * time.Second)
	const period = 10 * time.Second
	s.served, s.maxDelay = 0, 0
	storm(period)
	if capacity := int(period / s.cost); s.served < capacity/3 || s.maxDelay > 2*target {
		t.Errorf("served %d requests of a capacity of %d, with a delay of up to %v", s.served, capacity, s.maxDelay)
	}
}

func TestOpeningsAreRefusedLast(t *testing.T) {
	s := newServer()
	s.run(5.5, 20*time.Second) // the refusals alone exceed the capacity
	if Read.share(s.level) < 1 || Write.share(s.level) < 1 || Opening.share(s.level) == 0 {
		t.Errorf("the level is %v, want one that refuses openings too", s.level)
	}
	for level := 0.01; level <= maxLevel; level += 0.01 {
		reads, writes, openings := Read.share(level), Write.share(level), Opening.share(level)
		inOrder := (writes < reads || writes == 1) && (openings == 0 || writes == 1)
		if !inOrder || Essential.share(level) != 0 {
			t.Errorf("level %.2f refuses %v of reads, %v of writes and %v of openings", level, reads, writes, openings)
		}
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
			if s.refused > 0 || s.deferred > 0 || s.state != calm {
				t.Errorf("%s, offset %v: %d refused, %d still deferred, state %d", name, offset, s.refused, s.deferred, s.state)
			}
		}
	}
}

func TestFewConnectionsAreNeverOverload(t *testing.T) {
	c, now := controller{target: target}, time.Now()
	for range 1000 {
		const delay = 400 * time.Millisecond // 64 dear requests
		now = now.Add(delay)
		c.observe(sample{at: now, delay: delay, ahead: 2 * 64})
		if c.state != calm {
			t.Fatalf("got state %d", c.state)
		}
	}
}

// A proxy with a limited pool hands its backlog over slowly, so the node cannot see it drain.
func TestPauseExtendsTheGrace(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second} {
		c, began := controller{target: target}, time.Now()
		now := began
		c.observe(sample{at: now, late: pause})
		for c.state != overloaded {
			now = now.Add(target)
			c.observe(sample{at: now, delay: target, ahead: 300, deferred: 1000})
		}
		if got, want := now.Sub(began), max(grace, 2*pause); got < want || got > want+3*target {
			t.Errorf("after a pause of %v, refusals began after %v, want %v", pause, got, want)
		}
	}
}
