package cartclient

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"cartd/internal/base/retry"
)

// ErrGaveUp is returned by [Policy.Do] if no time is left for another attempt.
var ErrGaveUp = errors.New("retry time limit reached")

// Policy says how long and how often one request is retried.
type Policy struct {
	// For is the longest time between the start of the first attempt and the start of the last. With 0 there is one attempt.
	For time.Duration
	// Delay returns the pause before the next attempt. It is called once for each retry.
	Delay func() time.Duration
}

// Decision is the caller's classification of an attempt. The zero value ends the retries.
type Decision struct {
	Retry bool
	After time.Duration // minimum pause before the retry, usually from Retry-After
}

// Do calls attempt until it no longer asks for a retry, and then returns nil. attempt receives the time left of p.For. Do
// returns [ErrGaveUp] if that time has run out or is shorter than the requested pause, and the cause of ctx if ctx ends during a
// pause.
func (p Policy) Do(ctx context.Context, attempt func(left time.Duration) Decision) error {
	deadline := time.Now().Add(p.For)
	for {
		d := attempt(time.Until(deadline))
		if !d.Retry {
			return nil
		}
		left := time.Until(deadline)
		if left <= 0 || d.After > left {
			return ErrGaveUp
		}
		if !retry.Sleep(ctx, min(left, max(p.Delay(), d.After))) {
			return context.Cause(ctx)
		}
	}
}

// Jitter returns a random duration between d/2 and d, so that clients that failed together do not retry together.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
