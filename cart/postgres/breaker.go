package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/base/retry"
)

// The delay between probes starts at minProbeDelay and doubles up to maxProbeDelay.
const (
	minProbeDelay = 100 * time.Millisecond
	maxProbeDelay = 2 * time.Second
)

// breaker is a circuit breaker that is open while the database is unreachable. While it is open, callers fail
// immediately, and a single background probe checks for recovery.
type breaker struct {
	inspected atomic.Pointer[time.Time] // when the last Store.Inspect succeeded; nil if it failed

	log   *slog.Logger
	probe func(context.Context) error // returns nil if the database is reachable

	opened chan struct{} // capacity 1; signals run to start probing

	mu         sync.Mutex // guards the fields below
	cause      error      // the latest error while open; nil while closed
	lastCause  error      // the latest cause, kept after the breaker closes
	generation uint64     // incremented each time the breaker opens or closes
	outages    int64      // number of times the breaker has opened
	since      time.Time  // when the breaker last opened or closed
}

func newBreaker(log *slog.Logger, probe func(context.Context) error) *breaker {
	return &breaker{log: log, probe: probe, opened: make(chan struct{}, 1)}
}

// enter returns the current generation, which the caller passes to open if its operation fails. While the breaker is
// open, enter returns an error that wraps store.ErrUnavailable.
func (b *breaker) enter() (generation uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cause != nil {
		// The cause is not wrapped, so that the caller does not mistake another call's timeout for its own.
		return 0, fmt.Errorf("%w: cannot reach the database: %s", store.ErrUnavailable, b.cause.Error())
	}
	return b.generation, nil
}

// open opens the breaker and reports whether it did. It ignores a failure from an earlier generation, which says
// nothing about the database's current state.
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
	b.opened <- struct{}{} // never blocks: run received the previous signal before it closed the breaker
	b.log.Warn("cannot reach the database; check the server and the network, and keep the nodes running: they reconnect by themselves",
		"error", cause)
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

// reason returns the error that keeps the breaker open, or nil if it is closed.
func (b *breaker) reason() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.cause
}

// run probes the database whenever the breaker is open, and closes the breaker when a probe succeeds. It returns when
// ctx is done.
func (b *breaker) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.opened:
		}
		backoff := retry.Backoff{Min: minProbeDelay, Max: maxProbeDelay}
		for {
			delay := backoff.Next()
			if !retry.Sleep(ctx, delay/2+rand.N(delay/2)) { // jitter, so that nodes do not probe in step
				return
			}
			err := b.probe(ctx)
			if err == nil {
				b.close()
				break
			}
			b.recordFailure(err)
			backoff.Max = maxProbeDelay
			if errors.Is(err, pg.ErrNoWrites) { // probe more often, because a failover ends soon
				backoff.Max = maxProbeDelay / 2
			}
		}
	}
}
