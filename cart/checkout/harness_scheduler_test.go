package checkout_test

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// scheduler is a deterministic cart.Scheduler. It runs one activity at a time, chosen by a seed, and advances time when
// all are blocked. Activities run only while the test itself waits.
type scheduler struct {
	rand       *rand.Rand
	elapsed    time.Duration
	timers     []*timer // earliest first
	activities []*activity
	current    *activity // nil while the test itself runs
}

type activity struct {
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	waits  []<-chan struct{} // nil if the activity is runnable
}

type timer struct {
	at time.Duration
	f  func()
}

var epoch = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func (s *scheduler) now() time.Time { return epoch.Add(s.elapsed) }

func (s *scheduler) Go(f func()) {
	a := new(activity)
	a.resume, _ = iter.Pull(func(yield func(struct{}) bool) {
		a.yield = yield
		f()
	})
	s.activities = append(s.activities, a)
}

// start is like Go, but returns a function that waits for f to finish.
func (s *scheduler) start(f func()) (join func()) {
	done := make(chan struct{})
	s.Go(func() {
		defer close(done)
		f()
	})
	return func() { s.Wait(done, nil, nil) }
}

func (s *scheduler) Yield() { s.sleep(10 * time.Microsecond) }

func (s *scheduler) Wait(a, b, c <-chan struct{}) {
	waits := []<-chan struct{}{a, b, c}
	if s.current != nil {
		s.current.waits = waits
		s.current.yield(struct{}{})
		return
	}
	for !slices.ContainsFunc(waits, isClosed) {
		s.step()
	}
}

func (s *scheduler) step() {
	first := s.rand.IntN(len(s.activities) + 1)
	for k := range s.activities {
		i := (first + k) % len(s.activities)
		if a := s.activities[i]; a.waits == nil || slices.ContainsFunc(a.waits, isClosed) {
			s.current = a
			defer func() { s.current = nil }()
			if _, more := a.resume(); !more {
				s.activities = slices.Delete(s.activities, i, i+1)
			}
			return
		}
	}
	next := s.timers[0]
	s.timers, s.elapsed = s.timers[1:], max(s.elapsed, next.at)
	next.f()
}

func (s *scheduler) after(d time.Duration, f func()) (stop func()) {
	t := &timer{s.elapsed + d, f}
	s.timers = slices.Insert(s.timers, sort.Search(len(s.timers), func(i int) bool { return s.timers[i].at > t.at }), t)
	return func() { s.timers = slices.DeleteFunc(s.timers, func(o *timer) bool { return o == t }) }
}

func (s *scheduler) After(d time.Duration) (<-chan struct{}, func()) {
	done := make(chan struct{})
	return done, s.after(d, func() { close(done) })
}

func (s *scheduler) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := s.after(d, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

func (s *scheduler) sleep(d time.Duration) {
	over, _ := s.After(d)
	s.Wait(over, nil, nil)
}

// skip advances time without running any activity.
func (s *scheduler) skip(d time.Duration) { s.elapsed += d }

func (s *scheduler) upTo(d time.Duration) time.Duration {
	return time.Duration(s.rand.Int64N(int64(d)))
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
