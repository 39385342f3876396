package cart

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/store"
)

const (
	saveTimersTicks   = 60
	timersTimeout     = 10 * time.Second
	lastTimersTimeout = 500 * time.Millisecond // in Close
	// settleTicks is the shortest time from startup to a purge, so that the node has joined its region.
	settleTicks = max(1, purgeTicks/120)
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
		s.log.Warn("cannot keep the purge's timers in the store; a restart may delay the purge", "error", err)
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
		s.log.Warn("the purge's stored timers are damaged; starting them over", "error", err)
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
