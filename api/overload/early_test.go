package overload

import (
	"testing"
	"testing/synctest"
	"time"
)

// smallCapacity is the requests per second of a server whose queue stays below maxWaiting.
const smallCapacity = 500

func newSmallServer(maxDelay time.Duration) *server {
	s := newServer()
	s.maxDelay = maxDelay
	s.cost = time.Second / smallCapacity
	s.refusalCost = s.cost / 5
	return s
}

// fitting returns the number of connections whose requests wait for just the maximum delay, times factor.
func (s *server) fitting(factor float64) int {
	return int(factor * smallCapacity * s.maxDelay.Seconds())
}

func (s *server) runUntilOverdue() {
	for s.refused == 0 {
		s.run(2, time.Millisecond)
	}
}

// runCrowd is like run, but the load first grows while requests are overdue, as it does when clients retry.
func (s *server) runCrowd(load float64, d time.Duration) {
	s.runUntilOverdue()
	s.run(3, s.maxDelay)
	s.run(load, d)
}

var longDelays = []time.Duration{3 * time.Second, MaxDelay}

func TestCrowdWaitsInItsClients(t *testing.T) {
	for _, delay := range longDelays {
		s := newSmallServer(delay)
		s.runCrowd(2.2, 8*delay)
		s.served, s.longestWait = 0, 0
		s.run(2.2, 10*time.Second)

		if len(s.waiters) > shortQueue || s.longestWait > time.Second {
			t.Errorf("%v: %d requests wait, and those that were served waited up to %v", delay, len(s.waiters), s.longestWait)
		}
		if s.lastWait != delay {
			t.Errorf("%v: a refused request waits for %v in all, want as long as in the queue", delay, s.lastWait)
		}
		if possible := 0.7 * 10 * smallCapacity; float64(s.served) < 0.95*possible {
			t.Errorf("%v: served %d of %.0f possible requests", delay, s.served, possible)
		}
	}
}

// A longer wait would make the Go client give up, although another node could serve it.
func TestWaitGrowsOnlyAtASaturatedNode(t *testing.T) {
	s := newSmallServer(MaxDelay)
	s.runUntilOverdue()
	for _, phase := range []struct {
		load   float64
		length time.Duration
		want   time.Duration
	}{
		{4, time.Minute, MaxDelay},
		{5, 30 * time.Second, maxWait * MaxDelay}, // the refusals alone use up the capacity
		{2, 40 * time.Second, MaxDelay},
	} {
		s.run(phase.load, phase.length)
		if s.lastWait != phase.want {
			t.Errorf("load %v: got a wait of %v, want %v", phase.load, s.lastWait, phase.want)
		}
	}

	s.run(0.5, settlingPeriod+2*MaxDelay)
	if s.early != (earlyRefusals{}) {
		t.Errorf("a calm node has the state %+v", s.early)
	}
}

func TestNoEarlyRefusalBeforeRequestsWereOverdueForAWhile(t *testing.T) {
	for _, delay := range longDelays {
		s := newSmallServer(delay)
		s.runUntilOverdue()
		if s.longestWait < delay-target {
			t.Errorf("%v: refusals began after waits of %v", delay, s.longestWait)
		}

		s.run(3, delay-target)
		if s.refusedEarly > 0 {
			t.Errorf("%v: %d requests were refused early in the first seconds", delay, s.refusedEarly)
		}
		s.run(3, 2*delay)
		if s.refusedEarly == 0 {
			t.Errorf("%v: no request was refused early afterward", delay)
		}
	}
}

func TestShortDelayHasNoEarlyRefusals(t *testing.T) {
	for _, delay := range []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, time.Second, minEarlyDelay - time.Millisecond} {
		s := newSmallServer(delay)
		s.runUntilOverdue()
		for range 20 {
			s.run(3, time.Second)
			if s.early.rate > 0 {
				t.Fatalf("%v: early refusals are on", delay)
			}
		}
		if s.refused == 0 {
			t.Errorf("%v: the server was not overloaded", delay)
		}
	}
}

// The clients of saturate come back at once, whether they retry or not.
func TestJobThatKeepsItsConnectionsIsNotRefusedEarly(t *testing.T) {
	for _, delay := range longDelays {
		for _, factor := range []float64{1.02, 1.25, 2, 4} {
			s := newSmallServer(delay)
			s.connections.all = int64(s.fitting(factor))
			for range 4 {
				s.saturate(s.fitting(factor), 15*time.Second)
				s.pause(0, longPause*3/4) // too short to be excused
			}

			if s.refused == 0 || s.refusedEarly > 0 {
				t.Errorf("%v, factor %v: %d requests were refused, %d of them early", delay, factor, s.refused, s.refusedEarly)
			}
		}
	}
}

// With a new connection, a refusal costs about half as much as a request that is served.
func TestJobThatReconnectsIsNotRefusedEarly(t *testing.T) {
	for _, delay := range longDelays {
		for _, factor := range []float64{1.02, 1.1, 1.4, 1.7} {
			s := newSmallServer(delay)
			s.reconnects = true
			s.refusalCost = s.cost / 2
			s.saturate(s.fitting(factor), earlyPeriod)

			if s.refused == 0 || s.refusedEarly > 0 {
				t.Errorf("%v, factor %v: %d requests were refused, %d of them early", delay, factor, s.refused, s.refusedEarly)
			}
		}
	}
}

// It stops growing before its queue is minGrowth times as long as when failures became frequent.
func TestJobThatRampsUpIsNotRefusedEarly(t *testing.T) {
	s := newSmallServer(MaxDelay)
	s.reconnects = true
	s.refusalCost = s.cost / 2

	const steps = 60
	for step := range steps {
		s.saturate(s.fitting(1.6*float64(step)/steps), time.Second)
	}
	s.saturate(s.fitting(1.6), time.Minute)

	if s.refused == 0 || s.refusedEarly > 0 {
		t.Errorf("%d requests were refused, %d of them early", s.refused, s.refusedEarly)
	}
}

// Its clients come back at once, so only the allowed rate leaves time to serve them.
func TestJobThatGrowsLikeACrowdIsStillServed(t *testing.T) {
	s, baseline := newSmallServer(MaxDelay), newSmallServer(MaxDelay)
	s.reconnects = true
	for _, server := range []*server{s, baseline} {
		server.saturate(s.fitting(1.7), 4*MaxDelay)
		server.saturate(s.fitting(2.3), 2*earlyPeriod)
	}

	if s.refusedEarly == 0 || s.refused > earlyPerFailure*baseline.refused || s.served < baseline.served*2/3 {
		t.Errorf("%d served and %d refused, %d of them early; without early refusals, %d and %d",
			s.served, s.refused, s.refusedEarly, baseline.served, baseline.refused)
	}
}

// It is too large from its first moment, so its queue is full before a request is overdue.
func TestCrowdThatCannotGrowIsRefusedEarlyOnlyAtASaturatedNode(t *testing.T) {
	for load, want := range map[float64]bool{3: false, 4.9: true} {
		s := newSmallServer(MaxDelay)
		s.run(load, time.Minute)
		if got := s.refusedEarly > 0; got != want {
			t.Errorf("load %v: %d requests were refused early", load, s.refusedEarly)
		}
	}
}

func TestCrowdThatFillsTheQueueIsRefusedEarly(t *testing.T) {
	const capacity = 2000 // at twice this load, the requests of 5 s fill the queue

	s := newSmallServer(MaxDelay)
	s.cost = time.Second / capacity
	s.refusalCost = s.cost * 2 / 5
	s.run(1.9, 40*time.Second)
	if s.refusedEarly > 0 {
		t.Fatalf("%d requests were refused early while the queue had room", s.refusedEarly)
	}

	s.run(2.1, 20*time.Second)
	if s.refusedEarly == 0 {
		t.Errorf("no request was refused early, with %d in the queue", len(s.waiters))
	}
}

func TestImpatientClientsCauseNoEarlyRefusals(t *testing.T) {
	s := newSmallServer(MaxDelay)
	s.impatient = true
	s.runUntilOverdue()
	for range 60 {
		s.connections.overLimit += smallCapacity
		s.run(3, 990*time.Millisecond)

		s.impatient = false // a few shoppers
		s.run(3, 10*time.Millisecond)
		s.impatient = true
	}

	if s.refused == 0 || s.early.rate > 0 {
		t.Errorf("%d requests were refused, and the rate of early refusals is %v", s.refused, s.early.rate)
	}
}

func TestImpatientClientIsNotAskedToWait(t *testing.T) {
	s := newServerAfterCrowd(t)
	s.impatient = true
	s.run(3, time.Second) // replaces the queue

	s.refused, s.refusedEarly = 0, 0
	s.run(3, MaxDelay)
	if s.refused == 0 || s.refusedEarly > 0 || len(s.waiters) > shortQueue {
		t.Errorf("%d of %d refused clients were asked to wait, and %d requests are queued", s.refusedEarly, s.refused, len(s.waiters))
	}
}

// newServerAfterCrowd returns a server that is refusing requests early.
func newServerAfterCrowd(t *testing.T) *server {
	t.Helper()
	s := newSmallServer(MaxDelay)
	s.runCrowd(3, time.Minute)
	if s.refusedEarly == 0 {
		t.Fatal("the crowd was not refused early")
	}
	return s
}

func TestEarlyRefusalsDoNotProlongThemselves(t *testing.T) {
	for reconnects, limit := range map[bool]time.Duration{false: MaxDelay, true: earlyPeriod} {
		s := newServerAfterCrowd(t)
		s.reconnects = reconnects

		began := s.now
		s.saturate(s.fitting(0.8), earlyPeriod+time.Minute) // the full queue serves this job whole
		if lasted := s.lastRefusal.Sub(began); lasted > limit {
			t.Errorf("a job was refused for %v after the crowd; it reconnects: %v", lasted, reconnects)
		}
	}
}

// Other clients' new connections allow early refusals of the job too.
func TestEarlyRefusalsEndOnceMostRequestsAreServed(t *testing.T) {
	s := newServerAfterCrowd(t)

	began := s.now
	for range earlyPeriod / time.Second {
		s.connections.all += smallCapacity / 10
		s.saturate(s.fitting(0.4), time.Second)
	}
	if lasted := s.lastRefusal.Sub(began); lasted > settlingPeriod+2*MaxDelay {
		t.Errorf("a job was refused for %v after the crowd", lasted)
	}
}

func TestBurstAfterACrowdIsNotRefused(t *testing.T) {
	s := newServerAfterCrowd(t)
	s.run(0.2, 3*time.Second)

	s.refused = 0
	for range 5 {
		s.run(4, time.Second/2)
		s.run(0.2, 5*time.Second)
	}
	if s.refused > 0 {
		t.Errorf("%d requests were refused", s.refused)
	}
}

func TestConnectionsOverTheLimitCountOnlyBesideOverdueRequests(t *testing.T) {
	for factor, want := range map[float64]bool{0.9: false, 1.05: true} {
		s := newSmallServer(MaxDelay)
		for range 300 {
			s.saturate(s.fitting(factor), 100*time.Millisecond)
			s.connections.all += smallCapacity / 5
			s.connections.overLimit += smallCapacity / 5
		}
		if got := s.refusedEarly > 0; got != want {
			t.Errorf("factor %v: %d requests were refused early", factor, s.refusedEarly)
		}
	}
}

// The shedder supplies the counts that the model's samples have.
func TestShedderCountsAdmissionsAndConnections(t *testing.T) {
	for name, test := range map[string]struct {
		admitted, connections int
		overLimit, want       bool
	}{
		"frequent failures":          {connections: 50, want: true},
		"no new connections":         {},
		"many admissions":            {admitted: 100, connections: 100},
		"connections over the limit": {admitted: 100, connections: 100, overLimit: true, want: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd()
			defer c.stop()
			c.queue.maxDelay = minEarlyDelay
			c.congest()

			for i := range 75 {
				c.send(25+i, Write)
				c.Shedder.admitted[Read].Add(int64(test.admitted))
				for range test.connections {
					c.CountConnection(test.overLimit)
				}
				c.sample(140*time.Millisecond, 2*minQueue)
			}

			if got := c.queue.early.rate > 0; got != test.want || c.refused.Load() == 0 {
				t.Errorf("%s: early refusals are on: %v, after %d refusals", name, got, c.refused.Load())
			}
		})
	}
}
