package checkout

import (
	"context"
	"time"
)

const (
	pollInterval = time.Second
	markInterval = pollInterval / 2
	purgePause   = time.Hour // also delays the first run, because the clock may not be set yet at startup

	batchSize = 500 // rows per transaction
)

// job is a background task that every node runs periodically.
type job struct {
	name     string
	interval time.Duration
	do       func(context.Context) error
}

// Run performs the service's background work until ctx is done. Every node must call it. While there is no work, it
// calls [Upkeep.Due] once per second.
func (s *Service) Run(ctx context.Context) {
	jobs := []job{
		{"poll", pollInterval, s.poll},
		{"mark", markInterval, s.mark},
		{"erase", pollInterval, s.flushErasures},
		{"purge", purgePause, s.purge},
		s.firstPurge(),
		s.erasureQueueJob(),
	}
	if s.abandonedAfter > 0 {
		jobs = append(jobs, job{"abandoned", min(max(s.abandonedAfter/10, time.Second), time.Minute), s.searchAbandoned})
	}
	s.runConcurrently(len(jobs), func(i int) { s.repeat(ctx, jobs[i]) })
	s.flushErasuresAtStop(ctx)
}

// repeat runs a job until ctx is done, and waits for the job's interval before each run, including the first. It logs
// only the first of consecutive failures.
func (s *Service) repeat(ctx context.Context, c job) {
	failing := false
	for s.sleep(ctx, c.interval) {
		err := c.do(ctx)
		firstFailure := err != nil && !failing
		if firstFailure && ctx.Err() == nil {
			s.log.Warn("background checkout job failed; retrying", "work", c.name, "error", err)
		}
		failing = err != nil
	}
}

// sleep waits for d on the service's scheduler, or until ctx is done. It reports whether ctx is still active.
func (s *Service) sleep(ctx context.Context, d time.Duration) bool {
	over, stop := s.scheduler.After(d)
	defer stop()
	s.scheduler.Wait(over, ctx.Done(), nil)
	return ctx.Err() == nil
}

// runConcurrently calls f(0) to f(n-1) concurrently and waits for all calls to return.
func (s *Service) runConcurrently(n int, f func(i int)) {
	done := make([]chan struct{}, n)
	for i := range done {
		done[i] = make(chan struct{})
		s.scheduler.Go(func() {
			defer close(done[i])
			f(i)
		})
	}
	for _, c := range done {
		s.scheduler.Wait(c, nil, nil)
	}
}

// poll queries the ledger for pending work. It removes sold entries from the carts of sales that stay unmarked as
// cleared, and expires one batch of open checkouts that are past their expiry time.
func (s *Service) poll(ctx context.Context) error {
	now := s.earliestNow()
	due, err := s.due(ctx, now)
	s.counts.ledgerErr.Store(new(err))
	if err != nil {
		return err
	}
	if due.Watches {
		s.reportDueWatches()
	}
	s.clearOverdue(ctx, due.Uncleared)
	if due.Expiry { // only one batch, so that an expiry backlog does not delay clearing
		_, err = s.expire(ctx, now)
	}
	return err
}

func (s *Service) due(ctx context.Context, now time.Time) (all Due, err error) {
	for after := (ID{}); ; after = all.Uncleared[len(all.Uncleared)-1] {
		var part Due
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
			part, err = s.ledger.Due(ctx, now, after, batchSize)
			return err
		})
		all = Due{Uncleared: append(all.Uncleared, part.Uncleared...), Expiry: part.Expiry, Watches: part.Watches}
		if err != nil || len(part.Uncleared) < batchSize {
			return all, err
		}
	}
}

// expire marks one batch of open checkouts that are past their expiry time as expired, and reports whether more may
// remain. A failure halves the size of the next batch, and a success doubles it, up to batchSize.
func (s *Service) expire(ctx context.Context, now time.Time) (more bool, err error) {
	halvings := s.expiryHalvings.Load()
	n, limit := 0, max(batchSize>>halvings, 1)
	err = s.callLedger(ctx, 2*s.timeout, func(ctx context.Context) error { // Expire takes several round trips
		n, err = s.ledger.Expire(ctx, now, limit)
		return err
	})
	if err != nil { // large offers or a slow link may need a smaller batch
		if limit > 1 {
			s.expiryHalvings.Store(halvings + 1)
		}
		return false, err
	}
	s.expiryHalvings.Store(max(halvings-1, 0))
	s.counts.expired.Add(int64(n))
	return n == limit, nil
}

// firstPurgeInterval is how often a new process checks whether it has purged expired carts yet, which triggers its
// first purge of the ledger.
const firstPurgeInterval = 10 * time.Second

// firstPurge returns a job that deletes old ledger data once, as soon as this process has purged expired carts. Without
// it, nodes that restart within purgePause would keep checkouts forever. The cart service schedules its purges with
// timers that survive restarts, so even a short-lived process may purge.
func (s *Service) firstPurge() job {
	pending := true
	return job{"first purge", firstPurgeInterval, func(ctx context.Context) error {
		if !pending {
			return nil
		}
		asOf, ok := s.carts.PurgedAsOf()
		if !ok {
			return nil
		}
		if now := s.purgeTime(); now.Before(asOf) {
			asOf = now
		}
		err := s.purgeAsOf(ctx, asOf)
		pending = err != nil
		return err
	}}
}

func (s *Service) purge(ctx context.Context) error { return s.purgeAsOf(ctx, s.purgeTime()) }

// purgeTime returns the time against which the age of ledger data is measured. It is earliestNow minus the large
// forward jumps of this process's clock, because a jump does not make a sale older.
func (s *Service) purgeTime() time.Time {
	now := s.earliestNow()
	if slow := s.carts.Moment().Slow; len(slow) > 0 {
		now = now.Add(-slow[0].Behind)
	}
	return now
}

func (s *Service) purgeAsOf(ctx context.Context, now time.Time) (err error) {
	for more := true; more && err == nil; {
		err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
			more, err = s.ledger.Purge(ctx, now, batchSize)
			return err
		})
	}
	return err
}
