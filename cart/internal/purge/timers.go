package purge

import (
	"context"
	"encoding/json"
	"time"

	"cartd/cart/internal/clock"
)

const (
	// SaveTimersTicks is the interval at which the timers are saved.
	SaveTimersTicks   = 60
	timersTimeout     = 10 * time.Second
	lastTimersTimeout = 500 * time.Millisecond // in Stop
	// settleTicks is the shortest time from startup to a purge, so that the node has joined its region.
	settleTicks = max(1, RoundTicks/120)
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
func (j *Job) byName() map[string]*purgeTimer {
	return map[string]*purgeTimer{"round": &j.round, "many": &j.large, "overdue": &j.overdue}
}

// nextRound restarts the round's timer, and returns the gap of the round that has ended.
func (j *Job) nextRound() (gap time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	gap = j.round.gap
	j.round = purgeTimer{running: true, since: j.Clock.Elapsed()}
	return gap
}

// awaitTimer starts t with the given gap unless it is running, and calls warn if it starts it. It reports whether t has
// run for LargePurgeDelay, and returns the larger of the two gaps.
func (j *Job) awaitTimer(t *purgeTimer, gap time.Duration, warn func()) (_ time.Duration, over bool) {
	j.mu.Lock()
	was, now := *t, j.Clock.Elapsed()
	if !was.running {
		*t = purgeTimer{running: true, since: now, gap: gap}
	}
	j.mu.Unlock()
	if !was.running {
		warn()
		return gap, false
	}
	return max(gap, was.gap), now-was.since >= int64(LargePurgeDelay)
}

func (j *Job) stopTimers(timers ...*purgeTimer) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range timers {
		*t = purgeTimer{}
	}
}

func (j *Job) startSync() {
	j.Tasks.Go(func() { j.syncTimers(j.Tasks.Context(), timersTimeout) })
}

// syncTimers loads the stored timers if that has not succeeded yet, and otherwise saves the current ones. It does nothing while
// another call is in progress.
func (j *Job) syncTimers(ctx context.Context, timeout time.Duration) {
	if !j.syncMu.TryLock() {
		return
	}
	defer j.syncMu.Unlock()
	ctx, cancel := j.Scheduler.WithTimeout(ctx, timeout)
	defer cancel()
	var err error
	if j.loaded {
		err = j.saveTimers(ctx)
	} else {
		err = j.loadTimers(ctx)
		j.loaded = err == nil
	}
	if err != nil && !j.failed && !j.Tasks.Stopping() {
		j.Log.Warn("cannot keep the purge's timers in the store; a restart may delay the purge; the node retries by itself", "error", err)
	}
	j.failed = err != nil
}

func (j *Job) saveTimers(ctx context.Context) error {
	r, wall := j.Clock.Read()
	stored := make(map[string]storedTimer)
	j.mu.Lock()
	if r.Suspect(j.lead) == nil { // otherwise the next process starts over, as the next round would
		for name, t := range j.byName() {
			if t.running {
				ran := min(time.Duration(j.Clock.Elapsed()-t.since), LargePurgeDelay)
				stored[name] = storedTimer{Ran: ran, Time: wall.Add(-t.gap).UTC()}
			}
		}
	}
	j.mu.Unlock()
	encoded, err := json.Marshal(stored)
	if err != nil {
		return err
	}
	return j.Store.PutPurgeTimers(ctx, encoded)
}

func (j *Job) loadTimers(ctx context.Context) error {
	encoded, err := j.Store.PurgeTimers(ctx)
	if err != nil || encoded == nil {
		return err
	}
	var stored map[string]storedTimer
	if err := json.Unmarshal(encoded, &stored); err != nil {
		j.Log.Warn("the purge's stored timers are damaged; starting them over, which only delays the purge of expired carts; no action is needed", "error", err)
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	ticks := j.o.Carts.Ticks()
	if ticks >= RoundTicks { // a round has run, so this process has better timers
		return nil
	}
	now, wall := j.Clock.Elapsed(), j.Clock.Wall()
	for name, t := range j.byName() {
		saved, ok := stored[name]
		gap := wall.Sub(saved.Time)
		if !ok || saved.Ran < 0 || gap < -clock.MaxStep { // a clock that went back was or is wrong
			continue
		}
		*t = purgeTimer{running: true, since: now - int64(min(saved.Ran, LargePurgeDelay)), gap: max(gap, 0)}
		if t == &j.round {
			j.phase.Store(ticks + max(RoundTicks-int64(saved.Ran/clock.Tick), settleTicks))
		}
	}
	return nil
}
