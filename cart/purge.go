package cart

import (
	"context"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/customer"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// An hourly purge normally deletes one hour's worth of carts. If it would delete more than one in largePurgeRatio, it
// first waits for largePurgeDelay. By then the clocks have agreed for that long, and an operator has had time to see
// the warning.
const (
	largePurgeRatio = 10
	largePurgeDelay = 24 * time.Hour
)

// purge runs one round: it deletes the carts that expired long ago, and sweeps expired customer carts. Calls must not
// overlap.
func (p *purger) purge() {
	s := p.service
	ctx, cancel := s.scheduler.WithTimeout(s.tasks.Context(), time.Minute)
	defer cancel()
	now, err := p.agreedTime(ctx)
	if s.tasks.Stopping() { // leave the timers to the next process
		return
	}
	gap := p.nextRound()
	if err != nil {
		p.stopTimers(&p.large, &p.overdue)
		s.log.Warn("no expired carts are purged for now", "error", err)
		return
	}
	cutoff := func() crdt.Timestamp { return crdt.TimestampAt(now.Add(-gap).Add(-rules.TimeToPurge)) }
	var expired, all int
	if counter := s.storeCaps.expiry; counter != nil {
		expired, all, err = counter.Expired(ctx, cutoff())
	}
	n := 0
	if err == nil {
		var may bool
		if gap, may = p.mayPurge(expired, all, gap); !may {
			return
		}
		p.asOf.Store(new(now.Add(-gap)))
		n, err = s.store.Purge(ctx, cutoff())
	}
	if err != nil {
		s.log.Error("purge of expired carts", "error", err)
	} else if n > 0 {
		s.log.Info("purged expired carts", "carts", n)
	}
	if err == nil && gap > clock.MaxStep { // carts that became due in the gap need a wait of their own
		p.stopTimers(&p.large)
	}
	if !s.mode.sharesStore() {
		s.indexer.purged.Store(true)
		s.ownership.gained.Notify()
	}
	p.forgetMerged(cutoff())
	guard := customer.Safeguard{
		Delay: largePurgeDelay,
		Await: func(gap time.Duration, warn func()) (time.Duration, bool) { return p.awaitTimer(&p.overdue, gap, warn) },
		Reset: func() { p.stopTimers(&p.overdue) },
	}
	if n, err = s.customers.Sweep(ctx, now, gap, guard); err != nil {
		s.log.Warn("customers' carts that expired are emptied later", "error", err)
	} else if n > 0 {
		s.log.Info("emptied customers' carts that expired", "carts", n)
	}
}

// PurgedAsOf returns the time that the last purge used as the current time, after all its safeguards against wrong
// clocks. It returns false if this process has not purged yet.
func (s *Service) PurgedAsOf() (time.Time, bool) {
	if asOf := s.purger.asOf.Load(); asOf != nil {
		return *asOf, true
	}
	return time.Time{}, false
}

// nextRound restarts the round's timer, and returns the gap of the round that has ended.
func (p *purger) nextRound() (gap time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	gap, p.round = p.round.gap, purgeTimer{running: true, since: p.service.clock.Elapsed()}
	return gap
}

// mayPurge reports whether that many expired carts may be purged now, and returns the gap to subtract from the current time.
// After the wait its timer keeps running, so a purge that needs several rounds waits only once.
func (p *purger) mayPurge(expired, all int, gap time.Duration) (time.Duration, bool) {
	if expired*largePurgeRatio <= all {
		p.stopTimers(&p.large)
		return gap, true
	}
	return p.awaitTimer(&p.large, gap, func() {
		p.service.log.Warn("unusually many carts have expired: they are purged in a day, unless a clock is found to be wrong", "expired", expired, "all", all)
	})
}

// agreedTime returns a time that has certainly passed, according to this node, a majority of the other nodes, and the
// store if it has a clock. It returns an error if this node is outvoted, or if its clock was stepped since the last
// call.
func (p *purger) agreedTime(ctx context.Context) (time.Time, error) {
	r, now := p.service.clock.Read()
	p.mu.Lock()
	err := r.Suspect(p.lead)
	if p.lead = r.Lead; err != nil { // under the same lock, so that saveTimers cannot store the timers as valid
		p.round, p.large, p.overdue = purgeTimer{}, purgeTimer{}, purgeTimer{}
	}
	p.mu.Unlock()
	if err != nil {
		return now, err
	}
	now = now.Add(r.Doubt)
	if timekeeper := p.service.storeCaps.timekeeper; timekeeper != nil {
		there, err := timekeeper.Time(ctx)
		if err != nil {
			return now, err
		}
		now = earlier(now, there)
	}
	return p.spareMisdated(ctx, now, r.Slow), nil
}

// spareMisdated returns now, or an earlier time if a purge at now would delete carts that only look old because they
// were written while the clock was behind. The janitor renews such carts, but only if they are in memory.
func (p *purger) spareMisdated(ctx context.Context, now time.Time, periods []rules.SlowPeriod) time.Time {
	limit := now
	for _, slow := range periods {
		uncorrected := now.Add(-slow.Behind)
		safe := slow.From.Time().Add(rules.TimeToLive + rules.TimeToPurge)
		if uncorrected.After(safe) {
			safe = uncorrected
		}
		if safe.Before(limit) && p.mayStoreMisdated(ctx, slow, uncorrected) {
			limit = safe
		}
	}
	if limit.Before(now) {
		p.service.log.Info("the purge is held back for carts that were written while the clock was behind", "by", now.Sub(limit).Round(time.Second))
	}
	return limit
}

// mayStoreMisdated reports whether the store may have a cart that was last written during slow, and that is not due by
// the uncorrected clock.
func (p *purger) mayStoreMisdated(ctx context.Context, slow rules.SlowPeriod, uncorrected time.Time) bool {
	due := uncorrected.Add(-rules.TimeToPurge)
	lister := p.service.storeCaps.lister
	if lister == nil {
		return !slow.To.Time().Add(rules.TimeToLive).Before(due)
	}
	q := store.Query{UpdatedAfter: slow.From.Time().Add(-time.Millisecond), UpdatedBefore: slow.To.Time().Add(time.Millisecond), NewestFirst: true, Limit: 1}
	for _, q.Kind = range []rules.Kind{rules.GuestCart, rules.CustomerCart, rules.MergedCart} {
		newest, _, err := lister.List(ctx, q)
		if err != nil || len(newest) > 0 && !newest[0].State.Lifetime.Expires.Time().Before(due) {
			return true
		}
	}
	return false
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
