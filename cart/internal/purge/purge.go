package purge

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Carts is the part of the carts in memory that the purge uses. Package resident documents the methods.
type Carts interface {
	Ticks() int64
	ForgetMerged(expiredBefore crdt.Timestamp)
	OwnsAll() bool
	QueryErasure(id rules.ID)
}

// Options configure a [Job].
type Options struct {
	Carts Carts
	// OnPurged is called after each attempt to delete carts.
	OnPurged func()
	// Sweep empties the expired customer carts as of now minus gap, and returns their number.
	Sweep func(ctx context.Context, now time.Time, gap time.Duration, guard clock.Safeguard) (int, error)
}

// Job purges the store of one node.
type Job struct {
	*source.Env
	o Options

	phase  atomic.Int64              // a round is due at this tick, modulo RoundTicks
	asOf   atomic.Pointer[time.Time] // see AsOf
	syncMu sync.Mutex                // held by syncTimers, and guards the next two
	loaded bool                      // the stored timers were read
	failed bool                      // the last sync failed

	mu      sync.Mutex // guards the rest; never held during I/O
	lead    int64      // the clock's lead at the last round
	round   purgeTimer // since the last round, or since startup
	large   purgeTimer // since unusually many carts were found expired
	overdue purgeTimer // since customer carts were found long overdue for the sweep
}

// New returns a Job. One goroutine must call [Job.Start], [Job.Tick] once per [clock.Tick], and finally [Job.Stop].
func New(env *source.Env, o Options) *Job {
	return &Job{Env: env, o: o, lead: env.Clock.Lead()}
}

// RoundTicks is the interval between two rounds.
const RoundTicks = 3600

// Start continues the timers of the previous process.
func (j *Job) Start() {
	j.nextRound()
	j.startSync()
}

// Tick starts the work that is due at the tick now.
func (j *Job) Tick(now int64) {
	if now%SaveTimersTicks == 0 {
		j.startSync()
	}
	if (now-j.Phase())%RoundTicks == 0 {
		j.Tasks.Go(j.Round)
	}
}

// Phase returns a tick at which a round is due.
func (j *Job) Phase() int64 { return j.phase.Load() }

// Stop saves the timers for the next process.
func (j *Job) Stop() {
	j.syncTimers(context.WithoutCancel(j.Tasks.Context()), lastTimersTimeout)
}

// An hourly purge normally deletes one hour's worth of carts. If it would delete more than one in largePurgeRatio, it
// first waits for LargePurgeDelay. By then the clocks have agreed for that long, and an operator has had time to see
// the warning.
const (
	largePurgeRatio = 10
	LargePurgeDelay = 24 * time.Hour
)

// Round deletes the carts that expired long ago, and sweeps expired customer carts. Calls must not overlap.
func (j *Job) Round() {
	ctx, cancel := j.Scheduler.WithTimeout(j.Tasks.Context(), time.Minute)
	defer cancel()
	now, err := j.agreedTime(ctx)
	if j.Tasks.Stopping() { // leave the timers to the next process
		return
	}
	gap := j.nextRound()
	if err != nil {
		j.stopTimers(&j.large, &j.overdue)
		j.Log.Warn("skipping the purge of expired carts because the current time cannot be verified; retrying in an hour; if this persists, check the clocks and the database",
			"error", err)
		return
	}
	cutoff := func() crdt.Timestamp { return crdt.TimestampAt(now.Add(-gap).Add(-rules.TimeToPurge)) }
	expired, all, err := j.Store.Expired(ctx, cutoff())
	n := 0
	if err == nil {
		var may bool
		gap, may = j.mayPurge(expired, all, gap)
		if !may {
			return
		}
		j.asOf.Store(new(now.Add(-gap)))
		n, err = j.Store.Purge(ctx, cutoff())
	}
	if err != nil {
		j.Log.Error("cannot purge expired carts; retrying in an hour", "error", err)
	} else if n > 0 {
		j.Log.Info("purged expired carts", "carts", n)
	}
	if err == nil && gap > clock.MaxStep { // carts that became due in the gap need a wait of their own
		j.stopTimers(&j.large)
	}
	j.o.OnPurged()
	j.o.Carts.ForgetMerged(cutoff())
	guard := clock.Safeguard{
		Delay: LargePurgeDelay,
		Await: func(gap time.Duration, warn func()) (time.Duration, bool) { return j.awaitTimer(&j.overdue, gap, warn) },
		Reset: func() { j.stopTimers(&j.overdue) },
	}
	n, err = j.o.Sweep(ctx, now, gap, guard)
	if err != nil {
		j.Log.Warn("cannot empty some expired customer carts; retrying at the next purge", "error", err)
	} else if n > 0 {
		j.Log.Info("emptied expired customer carts", "carts", n)
	}
}

// AsOf returns the time that the last round used as the current time, after all its safeguards against wrong clocks. It
// returns false if this process has not purged yet.
func (j *Job) AsOf() (time.Time, bool) {
	if asOf := j.asOf.Load(); asOf != nil {
		return *asOf, true
	}
	return time.Time{}, false
}

// mayPurge reports whether that many expired carts may be purged now, and returns the gap to subtract from the current time.
// After the wait its timer keeps running, so a purge that needs several rounds waits only once.
func (j *Job) mayPurge(expired, all int, gap time.Duration) (time.Duration, bool) {
	if expired*largePurgeRatio <= all {
		j.stopTimers(&j.large)
		return gap, true
	}
	return j.awaitTimer(&j.large, gap, func() {
		j.Log.Warn("unusually many carts have expired; delaying their purge by a day, so check the clocks", "expired", expired, "all", all)
	})
}

// agreedTime returns a time that has certainly passed, according to this node, a majority of the other nodes, and the
// store if it is shared. It returns an error if this node is outvoted, or if its clock was stepped since the last
// call.
func (j *Job) agreedTime(ctx context.Context) (time.Time, error) {
	r, now := j.Clock.Read()
	j.mu.Lock()
	err := r.Suspect(j.lead)
	j.lead = r.Lead // under the same lock, so that saveTimers cannot store the timers as valid
	if err != nil {
		j.round, j.large, j.overdue = purgeTimer{}, purgeTimer{}, purgeTimer{}
	}
	j.mu.Unlock()
	if err != nil {
		return now, err
	}
	now = now.Add(r.Doubt)
	if j.Store.Shared != nil {
		there, err := j.Store.Shared.Time(ctx)
		if err != nil {
			return now, err
		}
		now = earlier(now, there)
	}
	return j.spareMisdated(ctx, now, r.Slow), nil
}

// spareMisdated returns now, or an earlier time if a purge at now would delete carts that only look old because they
// were written while the clock was behind. The janitor renews such carts, but only if they are in memory.
func (j *Job) spareMisdated(ctx context.Context, now time.Time, periods []rules.SlowPeriod) time.Time {
	limit := now
	for _, slow := range periods {
		uncorrected := now.Add(-slow.Behind)
		safe := slow.From.Time().Add(rules.TimeToLive + rules.TimeToPurge)
		if uncorrected.After(safe) {
			safe = uncorrected
		}
		if safe.Before(limit) && j.mayStoreMisdated(ctx, slow, uncorrected) {
			limit = safe
		}
	}
	if limit.Before(now) {
		j.Log.Info("delaying the purge to spare carts that were written while the clock was behind", "by", now.Sub(limit).Round(time.Second))
	}
	return limit
}

// mayStoreMisdated reports whether the store may have a cart that was last written during slow, and that is not due by
// the uncorrected clock.
func (j *Job) mayStoreMisdated(ctx context.Context, slow rules.SlowPeriod, uncorrected time.Time) bool {
	due := uncorrected.Add(-rules.TimeToPurge)
	q := store.Query{
		UpdatedAfter:  slow.From.Time().Add(-time.Millisecond),
		UpdatedBefore: slow.To.Time().Add(time.Millisecond),
		NewestFirst:   true,
		Limit:         1,
	}
	for _, q.Kind = range []rules.Kind{rules.GuestCart, rules.CustomerCart, rules.MergedCart} {
		newest, _, err := j.Store.List(ctx, q)
		notDue := len(newest) > 0 && !newest[0].State.Lifetime.Expires.Time().Before(due)
		if err != nil || notDue {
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
