package checkout

import (
	"context"
	"time"
)

const (
	pollPause  = time.Second
	markPause  = pollPause / 2
	purgePause = time.Hour // also before the first time: at a start the clock may still have to be set

	batch = 500 // rows in one transaction
)

// chore is something that every node does again and again.
type chore struct {
	name  string
	pause time.Duration
	do    func(context.Context) error
}

// Run does the work in the background until ctx ends. While there is none, that is one read of the ledger each second.
func (s *Service) Run(ctx context.Context) {
	chores := []chore{
		{"poll", pollPause, s.poll},
		{"mark", markPause, s.mark},
		{"erase", pollPause, s.tellErasures},
		{"purge", purgePause, s.purge},
		s.firstPurge(),
		reviewing(s, "review erased carts", s.reviewErased), reviewing(s, "review expired carts", s.reviewExpired),
	}
	if s.abandonedAfter > 0 {
		chores = append(chores, chore{"abandoned", min(max(s.abandonedAfter/10, time.Second), time.Minute), s.searchAbandoned})
	}
	s.together(len(chores), func(i int) { s.repeat(ctx, chores[i]) })
	s.tellLastErasures(ctx)
}

// repeat does a chore until ctx ends. Of failures in a row it logs the first.
func (s *Service) repeat(ctx context.Context, c chore) {
	for failing := false; s.pause(ctx, c.pause); {
		err := c.do(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			s.log.Warn("work on checkouts has failed, and will be tried again", "work", c.name, "error", err)
		}
		failing = err != nil
	}
}

// pause waits, and reports whether ctx goes on then.
func (s *Service) pause(ctx context.Context, d time.Duration) bool {
	over, stop := s.scheduler.After(d)
	defer stop()
	s.scheduler.Wait(over, ctx.Done(), nil)
	return ctx.Err() == nil
}

// together runs f n times at once, and returns when all have.
func (s *Service) together(n int, f func(i int)) {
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

// poll asks the ledger what is due, and does it.
func (s *Service) poll(ctx context.Context) error {
	now := s.surelyNow()
	due, err := s.due(ctx, now)
	s.counts.ledgerErr.Store(new(err))
	if err != nil {
		return err
	}
	s.clearLeft(ctx, due.Uncleared)
	if due.Expiry { // one batch, so that a backlog keeps no cart waiting
		_, err = s.expire(ctx, now)
	}
	return err
}

func (s *Service) due(ctx context.Context, now time.Time) (all Due, err error) {
	for after := (ID{}); ; after = all.Uncleared[len(all.Uncleared)-1] {
		var part Due
		err := s.ask(ctx, s.timeout, func(ctx context.Context) (err error) {
			part, err = s.ledger.Due(ctx, now, after, batch)
			return err
		})
		all = Due{Uncleared: append(all.Uncleared, part.Uncleared...), Expiry: part.Expiry}
		if err != nil || len(part.Uncleared) < batch {
			return all, err
		}
	}
}

// expire lets a batch of checkouts expire, and reports whether there may be more.
func (s *Service) expire(ctx context.Context, now time.Time) (more bool, err error) {
	halvings := s.expiryHalvings.Load()
	n, limit := 0, max(batch>>halvings, 1)
	err = s.ask(ctx, 2*s.timeout, func(ctx context.Context) error { // it takes several round trips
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
