package sim

import (
	"container/heap"
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"
)

// scheduler runs activities one at a time, in a seeded random order. Its virtual clock advances only when no activity
// is runnable.
type scheduler struct {
	rand       *rand.Rand
	now        time.Duration // virtual time since the run began
	timers     timers
	numbered   uint64
	activities []*activity
	idle       []*coroutine
	ready      []*activity // scratch space for step
	watches    map[<-chan struct{}]*watch
	current    *activity
	steps      int
	panicked   string // message and stack of an activity that panicked
}

// activity is a simulated goroutine, which runs on a coroutine.
type activity struct {
	name    string
	owner   *node // the node that it runs on; nil for clients, faults and the script
	request *request
	runs    *coroutine
	over    bool
	waits   [3]*watch     // nil for a nil channel
	ready   bool          // the activity is new, or one of its waits is closed
	at      time.Duration // earliest time to resume, once ready
}

// watch is a channel that activities wait for, or that a timer will close. Polling channels would take a third of a
// run's time, so a step polls each only once, and a timer's not at all.
type watch struct {
	c      <-chan struct{}
	users  int
	timed  bool // a timer closes c and sets closed
	closed bool
	polled int // the step in which closed was last updated
}

// watch returns the watch of c, which the caller must pass to unwatch.
func (s *scheduler) watch(c <-chan struct{}) *watch {
	if c == nil {
		return nil
	}
	w := s.watches[c]
	if w == nil {
		w = &watch{c: c}
		s.watches[c] = w
	}
	w.users++
	return w
}

func (s *scheduler) unwatch(w *watch) {
	if w == nil {
		return
	}
	w.users--
	if w.users == 0 {
		delete(s.watches, w.c)
	}
}

// closedAt reports whether the channel is closed at the start of the given step. w may be nil.
func (w *watch) closedAt(step int) bool {
	return w != nil && (w.closed || !w.timed && w.polled != step && w.poll(step))
}

func (w *watch) poll(step int) bool {
	w.closed, w.polled = isClosed(w.c), step
	return w.closed
}

// After returns a channel that is closed after d, unless stop is called first.
func (s *scheduler) After(d time.Duration) (_ <-chan struct{}, stop func()) {
	done := make(chan struct{})
	w := s.watch(done)
	w.timed = true
	t := s.after(d, func() {
		close(done)
		w.closed = true
	})
	return done, func() {
		if !t.stopped {
			t.stopped = true
			s.unwatch(w)
		}
	}
}

// coroutine runs activities one after another. Coroutines are reused, because a new one would have to grow its stack
// first.
type coroutine struct {
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	stop   func()
	f      func() // the activity to run next
}

func newCoroutine() *coroutine {
	c := &coroutine{}
	c.resume, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		c.yield = yield
		for again := true; again; again = yield(struct{}{}) {
			c.f()
		}
	})
	return c
}

// timer is a function call that is scheduled for a virtual time.
type timer struct {
	at      time.Duration
	number  uint64
	f       func()
	stopped bool
}

type timers []*timer

func (t timers) Len() int      { return len(t) }
func (t timers) Swap(i, k int) { t[i], t[k] = t[k], t[i] }
func (t timers) Less(i, k int) bool {
	return t[i].at < t[k].at || t[i].at == t[k].at && t[i].number < t[k].number
}
func (t *timers) Push(x any) { *t = append(*t, x.(*timer)) }
func (t *timers) Pop() any {
	last := len(*t) - 1
	x := (*t)[last]
	*t = (*t)[:last]
	return x
}

// after schedules f to be called after d. f runs outside any activity, so it must not block.
func (s *scheduler) after(d time.Duration, f func()) *timer {
	s.numbered++
	t := &timer{at: s.now + max(0, d), number: s.numbered, f: f}
	heap.Push(&s.timers, t)
	return t
}

// start starts f as a new activity of owner, which may be nil.
func (s *scheduler) start(owner *node, name string, f func()) *activity {
	a := &activity{name: name, owner: owner}
	if last := len(s.idle) - 1; last >= 0 {
		a.runs, s.idle = s.idle[last], s.idle[:last]
	} else {
		a.runs = newCoroutine()
	}
	a.runs.f = func() {
		defer func() {
			a.over = true
			if p := recover(); p != nil {
				s.panicked = fmt.Sprintf("%s: panic: %v\n%s", name, p, debug.Stack())
			}
		}()
		f()
	}
	a.ready, a.at = true, s.now+s.jitter()
	s.activities = append(s.activities, a)
	return a
}

// jitter draws the delay before a runnable activity resumes. It is usually 0.
func (s *scheduler) jitter() time.Duration {
	switch n := s.rand.IntN(128); {
	case n == 0:
		return time.Duration(s.rand.IntN(int(30 * time.Millisecond)))
	case n < 16:
		return time.Duration(s.rand.IntN(int(2 * time.Millisecond)))
	}
	return 0
}

// wait blocks the current activity until one of the channels is closed. Any of them may be nil.
func (s *scheduler) wait(x, y, z <-chan struct{}) {
	a := s.current
	if (isClosed(x) || isClosed(y) || isClosed(z)) && s.rand.IntN(4) > 0 {
		return
	}
	a.ready, a.waits = false, [...]*watch{s.watch(x), s.watch(y), s.watch(z)}
	a.runs.yield(struct{}{})
	for _, w := range a.waits {
		s.unwatch(w)
	}
}

// sleep blocks the current activity for d, or until x is closed.
func (s *scheduler) sleep(d time.Duration, x <-chan struct{}) {
	over, stop := s.After(d)
	s.wait(over, x, nil)
	stop()
}

// until polls holds every 20 ms, and reports whether it became true within d.
func (s *scheduler) until(d time.Duration, holds func() bool) bool {
	for end := s.now + d; ; {
		if holds() {
			return true
		}
		if s.now >= end {
			return false
		}
		s.sleep(20*time.Millisecond, nil)
	}
}

func (a *activity) released() bool {
	return slices.ContainsFunc(a.waits[:], func(w *watch) bool { return w != nil && isClosed(w.c) })
}

// isClosed reports whether c is closed. Values must never be sent on c.
func isClosed(c <-chan struct{}) bool {
	if c == nil {
		return false
	}
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// step resumes a random runnable activity. If there is none, it advances the clock to the next activity or timer, and
// runs that.
func (s *scheduler) step() {
	s.steps++
	s.ready = s.ready[:0]
	next := time.Duration(1<<63 - 1)
	for _, a := range s.activities {
		if !a.ready && (a.waits[0].closedAt(s.steps) || a.waits[1].closedAt(s.steps) || a.waits[2].closedAt(s.steps)) {
			a.ready, a.at = true, s.now+s.jitter()
		}
		switch {
		case !a.ready:
		case a.at <= s.now:
			s.ready = append(s.ready, a)
		default:
			next = min(next, a.at)
		}
	}
	if len(s.ready) == 0 {
		if t := s.nextTimer(next); t != nil {
			s.now = max(s.now, t.at)
			t.f()
			return
		}
		s.now = next
		for _, a := range s.activities {
			if a.ready && a.at <= s.now {
				s.ready = append(s.ready, a)
			}
		}
	}
	if len(s.ready) > 0 {
		s.run(s.ready[s.rand.IntN(len(s.ready))])
	}
}

// nextTimer removes and returns the first timer that is not stopped, or nil if none is due by the given time.
func (s *scheduler) nextTimer(by time.Duration) *timer {
	for len(s.timers) > 0 && s.timers[0].at <= by {
		if t := heap.Pop(&s.timers).(*timer); !t.stopped {
			return t
		}
	}
	return nil
}

func (s *scheduler) run(a *activity) {
	before := s.current
	s.current = a
	_, _ = a.runs.resume()
	s.current = before
	if a.over {
		i := slices.Index(s.activities, a)
		s.activities = slices.Delete(s.activities, i, i+1)
		s.idle = append(s.idle, a.runs)
	}
}

// release stops the idle coroutines.
func (s *scheduler) release() {
	for _, c := range s.idle {
		c.stop()
	}
	s.idle = nil
}

// drain runs a node's activities until all have finished or are blocked, without advancing the clock. It returns the
// name of a blocked activity, or "" if none remains.
func (s *scheduler) drain(owner *node) (stuck string) {
	for {
		var a *activity
		stuck = ""
		for _, x := range s.activities {
			if x.owner == owner {
				stuck = x.name
				if x.ready || x.released() {
					a = x
					break
				}
			}
		}
		if a == nil || s.panicked != "" {
			return stuck
		}
		s.run(a)
	}
}

var closed = func() chan struct{} { c := make(chan struct{}); close(c); return c }()

// threads implements cart.Scheduler for one node.
type threads struct {
	*scheduler
	node *node
}

func (t threads) Go(f func())                  { t.start(t.node, t.node.name()+" service", f) }
func (t threads) Wait(x, y, z <-chan struct{}) { t.wait(x, y, z) }
func (t threads) Yield()                       { t.wait(closed, nil, nil) }

func (t threads) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	x := t.after(d, cancel)
	return ctx, func() {
		x.stopped = true
		cancel()
	}
}
