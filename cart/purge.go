package cart

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/customer"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// purger deletes carts that expired long ago. A wrong clock could make it delete all carts, so it trusts no single
// clock, and delays unusually large purges.
//
// Its timers count uptime on the monotonic clock, and are kept in the store so that restarts do not postpone the purge
// forever. A new process continues from the stored count. It cannot distinguish downtime from a clock that jumped while
// no process ran, so it records that interval as the timer's gap. When the timer ends, the purge subtracts the gap from
// the current time. A cart is thus deleted only by a time that some process has watched for the timer's whole duration.
//
// Nodes that share a store each run their own timers and overwrite the stored ones. Any node's timers are valid for a
// new node.
type purger struct {
	service *Service

	phase  atomic.Int64              // a round is due at this tick, modulo purgeTicks
	asOf   atomic.Pointer[time.Time] // see PurgedAsOf
	syncMu sync.Mutex                // held by syncTimers, and guards the next two
	loaded bool                      // the stored timers were read
	failed bool                      // the last sync failed

	mu      sync.Mutex // guards the rest; never held during I/O
	lead    int64      // the clock's lead at the last round
	round   purgeTimer // since the last round, or since startup
	large   purgeTimer // since unusually many carts were found expired
	overdue purgeTimer // since customer carts were found long overdue for the sweep
}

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
		s.log.Warn("skipping the purge of expired carts because the current time cannot be verified; retrying in an hour; if this persists, check the clocks and the database", "error", err)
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
		gap, may = p.mayPurge(expired, all, gap)
		if !may {
			return
		}
		p.asOf.Store(new(now.Add(-gap)))
		n, err = s.store.Purge(ctx, cutoff())
	}
	if err != nil {
		s.log.Error("cannot purge expired carts; retrying in an hour", "error", err)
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
	n, err = s.customers.Sweep(ctx, now, gap, guard)
	if err != nil {
		s.log.Warn("cannot empty some expired customer carts; retrying at the next purge", "error", err)
	} else if n > 0 {
		s.log.Info("emptied expired customer carts", "carts", n)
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
		p.service.log.Warn("unusually many carts have expired; delaying their purge by a day, so check the clocks", "expired", expired, "all", all)
	})
}

// agreedTime returns a time that has certainly passed, according to this node, a majority of the other nodes, and the
// store if it has a clock. It returns an error if this node is outvoted, or if its clock was stepped since the last
// call.
func (p *purger) agreedTime(ctx context.Context) (time.Time, error) {
	r, now := p.service.clock.Read()
	p.mu.Lock()
	err := r.Suspect(p.lead)
	p.lead = r.Lead // under the same lock, so that saveTimers cannot store the timers as valid
	if err != nil {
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
		p.service.log.Info("delaying the purge to spare carts that were written while the clock was behind", "by", now.Sub(limit).Round(time.Second))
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

const (
	saveTimersTicks   = 60
	timersTimeout     = 10 * time.Second
	lastTimersTimeout = 500 * time.Millisecond // in Close
	// settleTicks is the shortest time from startup to a purge, so that the node has joined its region.
	settleTicks = max(1, purgeTicks/120)
)

// purgeTimer measures uptime across processes. The zero value is stopped.
type purgeTimer struct {
	running bool
	since   int64         // in elapsed nanoseconds; may precede this process
	gap     time.Duration // how far the wall clock has advanced since then while no process watched it
}

// storedTimer is the stored form of a running purgeTimer.
type storedTimer struct {
	Ran  time.Duration `json:"ran_ns"`
	Time time.Time     `json:"time"` // the wall clock when it was saved, minus the gap
}

// byName returns the timers by their stored names.
func (p *purger) byName() map[string]*purgeTimer {
	return map[string]*purgeTimer{"round": &p.round, "many": &p.large, "overdue": &p.overdue}
}

// awaitTimer starts t with the given gap unless it is running, and calls warn if it starts it. It reports whether t has
// run for largePurgeDelay, and returns the larger of the two gaps.
func (p *purger) awaitTimer(t *purgeTimer, gap time.Duration, warn func()) (_ time.Duration, over bool) {
	p.mu.Lock()
	was, now := *t, p.service.clock.Elapsed()
	if !was.running {
		*t = purgeTimer{running: true, since: now, gap: gap}
	}
	p.mu.Unlock()
	if !was.running {
		warn()
		return gap, false
	}
	return max(gap, was.gap), now-was.since >= int64(largePurgeDelay)
}

func (p *purger) stopTimers(timers ...*purgeTimer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range timers {
		*t = purgeTimer{}
	}
}

// syncTimers loads the stored timers if that has not succeeded yet, and otherwise saves the current ones. It does nothing while
// another call is in progress.
func (p *purger) syncTimers(ctx context.Context, timers store.PurgeTimerStore, timeout time.Duration) {
	s := p.service
	if !p.syncMu.TryLock() {
		return
	}
	defer p.syncMu.Unlock()
	ctx, cancel := s.scheduler.WithTimeout(ctx, timeout)
	defer cancel()
	var err error
	if p.loaded {
		err = p.saveTimers(ctx, timers)
	} else {
		err = p.loadTimers(ctx, timers)
		p.loaded = err == nil
	}
	if err != nil && !p.failed && !s.tasks.Stopping() {
		s.log.Warn("cannot keep the purge's timers in the store; a restart may delay the purge; the node retries by itself", "error", err)
	}
	p.failed = err != nil
}

func (p *purger) saveTimers(ctx context.Context, timers store.PurgeTimerStore) error {
	r, wall := p.service.clock.Read()
	stored := make(map[string]storedTimer)
	p.mu.Lock()
	if r.Suspect(p.lead) == nil { // otherwise the next process starts over, as the next round would
		for name, t := range p.byName() {
			if t.running {
				stored[name] = storedTimer{Ran: min(time.Duration(p.service.clock.Elapsed()-t.since), largePurgeDelay), Time: wall.Add(-t.gap).UTC()}
			}
		}
	}
	p.mu.Unlock()
	encoded, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return timers.PutPurgeTimers(ctx, encoded)
}

func (p *purger) loadTimers(ctx context.Context, timers store.PurgeTimerStore) error {
	s := p.service
	encoded, err := timers.PurgeTimers(ctx)
	if err != nil || encoded == nil {
		return err
	}
	var stored map[string]storedTimer
	if err := json.Unmarshal(encoded, &stored); err != nil {
		s.log.Warn("the purge's stored timers are damaged; starting them over, which only delays the purge of expired carts; no action is needed", "error", err)
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	ticks := s.janitor.tick.Load()
	if ticks >= purgeTicks { // a round has run, so this process has better timers
		return nil
	}
	now, wall := s.clock.Elapsed(), s.clock.Wall()
	for name, t := range p.byName() {
		saved, ok := stored[name]
		gap := wall.Sub(saved.Time)
		if !ok || saved.Ran < 0 || gap < -clock.MaxStep { // a clock that went back was or is wrong
			continue
		}
		*t = purgeTimer{running: true, since: now - int64(min(saved.Ran, largePurgeDelay)), gap: max(gap, 0)}
		if t == &p.round {
			p.phase.Store(ticks + max(purgeTicks-int64(saved.Ran/tick), settleTicks))
		}
	}
	return nil
}

// forgetMerged stops watching the merged carts that have been purged.
func (p *purger) forgetMerged(expiredBefore crdt.Timestamp) {
	for i := range p.service.shards {
		sh := &p.service.shards[i]
		sh.mu.Lock()
		maps.DeleteFunc(sh.merged, func(_ rules.ID, expires crdt.Timestamp) bool { return expires < expiredBefore })
		sh.mu.Unlock()
	}
}
