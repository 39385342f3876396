package replay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
)

// verify reads every cart back from every target and compares it with the model. It returns the latencies of these
// checks.
func (r *Replay) verify(ctx context.Context, e meter.Engine) (result.Latency, error) {
	for range r.Concurrency {
		e.Workers = append(e.Workers, func(n uint64) driver.Outcome { return r.check(ctx, n) })
	}
	e.Watched, e.Logs = nil, nil
	read, err := e.Run(ctx, meter.Load{
		Schedule: driver.Schedule{Stages: []driver.Stage{{For: meter.Forever}}}, Closed: true, Title: "reading back",
		Carts: func() (int64, int64) { return r.readBack.Load(), r.carts.Load() * int64(len(r.client.targets)) },
	})
	return read.All.Latency, err
}

// check performs the n-th read-back check. n enumerates all pairs of cart and target, across all regions.
func (r *Replay) check(ctx context.Context, n uint64) driver.Outcome {
	targets := uint64(len(r.client.targets))
	if n >= uint64(len(r.done))*targets {
		return driver.Outcome{End: true}
	}
	c, target := r.done[n/targets], r.client.targets[n%targets]
	at := &r.regions[slices.IndexFunc(r.regions, func(region endpoint.Region) bool { return slices.Contains(region.Targets, target) })]
	handle := *c.handle // copy the handle, because other workers read the same cart concurrently
	c.handle = &handle
	if at != c.region {
		r.awaitCart(ctx, c, target)
	}
	shown, err := c.handle.read(ctx, target)
	outcome := driver.Outcome{Kind: result.Browse}
	var wrong []string
	if err == nil {
		wrong = c.want.compare(shown)
	} else {
		var recoverable bool
		outcome, recoverable = outcomeOf(result.Browse, err)
		if !recoverable {
			r.stop(fmt.Errorf("cannot read the carts back from %s: %w", target, err))
			return outcome
		}
		wrong = []string{err.Error()} // an unreadable cart counts as a mismatch
	}
	r.readBack.Add(1)
	r.mismatch(c, at, target, wrong...)
	return outcome
}

// mismatch records the differences that a target showed for a cart.
func (r *Replay) mismatch(c replayed, at *endpoint.Region, target string, wrong ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, what := range wrong {
		r.mismatches = append(r.mismatches, result.Mismatch{
			File: c.invoice.file, Invoice: c.invoice.number, Cart: c.handle.id, Region: at.Name, Target: target, What: what,
		})
	}
}

// convergePollInterval is the pause between reads of a cart that has not yet converged in a remote region.
const convergePollInterval = 20 * time.Millisecond

// awaitCart polls a target in a remote region until it shows the expected cart or Converge has passed since the last
// write.
func (r *Replay) awaitCart(ctx context.Context, c replayed, target string) {
	for first := true; ; first = false {
		shown := c.handle.readOnce(ctx, target)
		lag := time.Since(r.sent)
		switch {
		case shown != nil && len(c.want.compare(shown)) == 0:
			if !first {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.late++
				r.lag = max(r.lag, lag)
			}
			return
		case lag >= r.Converge || !retry.Sleep(ctx, convergePollInterval):
			return
		}
	}
}
