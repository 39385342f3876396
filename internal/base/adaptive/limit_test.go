package adaptive

import (
	"testing"
	"time"
)

const (
	cheap, expensive = 10 * time.Millisecond, 1200 * time.Millisecond
	timeout          = 2 * time.Second
	demand           = 32 // the calls that would be in flight without a limit
)

// server has room for all calls, and has answered a cheap one.
type server struct {
	*Limit
	now time.Time
}

func newServer() *server {
	s := &server{New(Options{Min: 1, Max: 64, Timeout: timeout}), time.Unix(0, 0)}
	s.respond(1, cheap)
	s.respond(demand, expensive)
	return s
}

// respond ends calls at the rate that the limit allows.
func (s *server) respond(calls int, took time.Duration) {
	for range calls {
		limit, _ := s.Value(s.now)
		if limit < demand {
			s.Exhausted(s.now)
		}
		inFlight := min(limit, demand)
		s.now = s.now.Add(took / time.Duration(inFlight))
		s.Record(s.now, Sample{Took: took, InFlight: inFlight})
	}
}

func (s *server) respondUntil(t *testing.T, took time.Duration, wantLowered bool) {
	t.Helper()
	for range 100 {
		s.respond(1, took)
		if _, lowered := s.Value(s.now); lowered == wantLowered {
			return
		}
	}
	t.Fatalf("after responses in %v, lowered is not %t", took, wantLowered)
}

func TestBacklogOfAStallDoesNotLowerTheLimit(t *testing.T) {
	s := newServer()
	s.respondUntil(t, timeout, true)
	s.respondUntil(t, expensive, false)

	s.Exhausted(s.now)
	s.respond(demand, expensive)
	if limit, lowered := s.Value(s.now); lowered {
		t.Errorf("the limit is %d again", limit)
	}
}

func TestRareCheapCallsDoNotKeepTheLimitLow(t *testing.T) {
	s := newServer()
	s.Exhausted(s.now)
	s.respondUntil(t, expensive, true)

	// Cheap calls are too rare to keep a safe limit, and too frequent for a new base.
	const interval = safeFor + time.Second
	for range 12 {
		for end := s.now.Add(interval); s.now.Before(end); {
			s.respond(1, expensive)
		}
		s.respond(1, cheap)
	}
	if limit, lowered := s.Value(s.now); lowered {
		t.Errorf("the limit is still %d", limit)
	}
}
