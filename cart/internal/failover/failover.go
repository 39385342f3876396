// Package failover is the job that protects saved changes against a failover to an asynchronous standby, which loses the last
// commits. Package resident retains the changes for the database's lag. This job advances that time, saves them again if the
// database may have been rolled back, and hands them over when the node stops. It sees them only through [Carts].
package failover

import (
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/internal/source"
	"cartd/cart/store"
)

// Carts is the part of the carts in memory that this job uses. Package resident documents the methods.
type Carts interface {
	Period() time.Duration
	AdvancePeriod()
	Resave(shard int) (carts int)
	RecentChanges(shard int) []store.Change
	Overloaded() bool
	FlushNow()
	StoredUpTo(at int64) bool
}

// Job protects the retained changes of one node.
type Job struct {
	*source.Env
	carts Carts
	lag   time.Duration
}

// New returns a Job for a database whose standbys may be behind by lag, which must be positive.
func New(env *source.Env, carts Carts, lag time.Duration) *Job {
	return &Job{Env: env, carts: carts, lag: lag}
}

// Run expires retained changes until the tasks stop, and resaves them whenever the database may have been rolled back. Outages
// do not count toward the lag, because no standby catches up during one.
func (j *Job) Run() {
	period := j.carts.Period()
	var passed time.Duration // in the current period
	unreachable := false
	for running := true; running; running = j.Store.AwaitProbe(nil) && !j.Tasks.Stopping() {
		fails := j.Store.ProbeFails
		if passed+source.ProbeEvery >= period { // changes are about to expire, so an earlier check is not enough
			fails = j.Store.Unreachable
		}
		if fails() {
			unreachable = true
			continue
		}
		incarnation := j.Store.Incarnation()
		mayHaveRestarted := unreachable && incarnation == 0 // the store cannot tell
		if mayHaveRestarted || incarnation != j.Rollbacks.Resaved.Load() {
			j.resave()
			j.Rollbacks.Resaved.Store(incarnation)
		}
		unreachable = false
		passed += source.ProbeEvery
		if passed >= period {
			passed = 0
			j.carts.AdvancePeriod()
		}
	}
}

// resave saves all changes from within the lag again, and waits until they are committed. It proceeds shard by shard,
// and pauses under overload so that requests still find capacity.
func (j *Job) resave() {
	const maxWaitPerShard = int64(time.Second)
	carts := 0
	for shard := range source.Shards {
		n := j.carts.Resave(shard)
		if n == 0 {
			continue
		}
		carts += n
		for begin := j.Clock.Elapsed(); j.carts.Overloaded() && j.Clock.Elapsed()-begin < maxWaitPerShard; {
			if !j.Tasks.Sleep(flush.Tick) {
				return
			}
		}
	}
	if carts == 0 {
		return
	}
	j.Log.Info("the database may have been rolled back; saving recent writes again", "carts", carts)
	for end := j.Clock.Elapsed(); !j.carts.StoredUpTo(end) && j.Tasks.Sleep(flush.RoundEvery); {
		j.carts.FlushNow()
	}
}
