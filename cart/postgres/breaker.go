package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"cartd/cart"
)

// Pauses between two probes: the first one, and what doubling it ends at.
const (
	minProbeDelay = 100 * time.Millisecond
	maxProbeDelay = 2 * time.Second
)

// breaker is open while the database cannot be reached. Then nobody waits to find that out again but
// one probe at a time, in the background.
type breaker struct {
	log   *slog.Logger
	probe func(context.Context) error // nil says that the database can be reached

	opened chan struct{} // of capacity 1, holds a value when run has to begin to probe

	mu         sync.Mutex // guards the rest
	cause      error      // why it is open, of the last probe; nil while it is closed
	lastCause  error      // the last cause that there was
	generation uint64     // how often it was opened or closed
	outages    int64      // how often it was opened
	since      time.Time  // of the last turn
}

func newBreaker(log *slog.Logger, probe func(context.Context) error) *breaker {
	return &breaker{log: log, probe: probe, opened: make(chan struct{}, 1)}
}

// enter returns what to give open, or an error that wraps cart.ErrNoRoom while the breaker is open.
func (b *breaker) enter() (generation uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cause != nil {
		// Not wrapped: a timeout that was another's is none of the caller's.
		return 0, fmt.Errorf("%w: cannot reach the database: %s", cart.ErrNoRoom, b.cause.Error())
	}
	return b.generation, nil
}

// open opens the breaker and reports whether it did. One who entered before the last turn comes too
// late to know.
func (b *breaker) open(generation uint64, cause error) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cause != nil || generation != b.generation {
		return false
	}
	b.cause, b.lastCause = cause, cause
	b.generation++
	b.outages++
	b.since = time.Now()
	b.opened <- struct{}{} // run took the one before, or else could not have closed the breaker
	b.log.Warn("cannot reach the database", "error", cause)
	return true
}

func (b *breaker) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log.Info("the database is reachable again", "after", time.Since(b.since).Round(time.Millisecond))
	b.cause = nil
	b.generation++
	b.since = time.Now()
}

func (b *breaker) recordFailure(cause error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cause, b.lastCause = cause, cause
}

// reason returns why the breaker is open, or nil.
func (b *breaker) reason() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.cause
}

// run probes while the breaker is open, until ctx is done.
func (b *breaker) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.opened:
		}
		for pause := minProbeDelay; ; pause = min(2*pause, maxProbeDelay) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause/2 + rand.N(pause/2)): // not all nodes at once
			}
			err := b.probe(ctx)
			if err == nil {
				b.close()
				break
			}
			b.recordFailure(err)
			if errors.Is(err, errNoWrites) { // a failover is over soon
				pause = min(pause, maxProbeDelay/4)
			}
		}
	}
}
