package sched

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// Scheduler starts goroutines and blocks them.
type Scheduler interface {
	// Go runs f concurrently.
	Go(f func())
	// Yield lets other runnable goroutines run.
	Yield()
	// Wait blocks until one of the channels is closed. A nil channel is never closed.
	Wait(a, b, c <-chan struct{})
	// After returns a channel that is closed after d, unless stop is called first.
	After(d time.Duration) (done <-chan struct{}, stop func())
	// WithTimeout is like [context.WithTimeout], on the clock that After uses.
	WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc)
}

// Runtime is the [Scheduler] that uses the Go runtime and the real clock.
type Runtime struct{}

// Go implements [Scheduler].
func (Runtime) Go(f func()) { go f() }

// Yield implements [Scheduler].
func (Runtime) Yield() { runtime.Gosched() }

// Wait implements [Scheduler].
func (Runtime) Wait(a, b, c <-chan struct{}) {
	select {
	case <-a:
	case <-b:
	case <-c:
	}
}

// After implements [Scheduler].
func (Runtime) After(d time.Duration) (<-chan struct{}, func()) {
	done := make(chan struct{})
	timer := time.AfterFunc(d, func() { close(done) })
	return done, func() { timer.Stop() }
}

// WithTimeout implements [Scheduler].
func (Runtime) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

// Closed reports whether c is closed. Nothing may ever be sent on c.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Signal wakes all its current waiters each time it is notified. The zero value is ready to use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{} // nil if there are no waiters
}

// Next returns a channel that the next call to Notify closes.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Notify closes the channels that Next has returned so far.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}
