package source

import (
	"sync/atomic"
	"time"
)

// Rollbacks is what this node knows of commits that the store may have lost. The jobs repair and failover write it, and the
// other layers read it.
type Rollbacks struct {
	Following atomic.Bool  // the node follows the change log, and has read it
	Recovered atomic.Int64 // the incarnation of the store that has all changes in memory; 0 before the first comparison
	Resaved   atomic.Int64 // the incarnation of the store that has all retained changes

	env       *Env
	rewinds   atomic.Int64
	rewoundAt atomic.Int64 // when rewinds last grew, in elapsed nanoseconds
}

// rewindNoticeTime is how long the coordinator may take to announce a rewind.
const rewindNoticeTime = 10 * time.Second

// NoteRewind records that the store may have lost commits while the node followed the change log.
func (r *Rollbacks) NoteRewind() {
	r.rewoundAt.Store(r.env.Clock.Elapsed())
	r.rewinds.Add(1)
}

// Rewinds returns the number of calls to NoteRewind.
func (r *Rollbacks) Rewinds() int64 { return r.rewinds.Load() }

// JustRewound reports whether the store may have lost carts so recently that the coordinator has not announced it yet. A
// partial index does not show which carts.
func (r *Rollbacks) JustRewound() bool {
	if !r.Following.Load() {
		return false
	}
	recently := r.Rewinds() > 0 && r.env.Clock.Elapsed()-r.rewoundAt.Load() < int64(rewindNoticeTime)
	return recently || r.Recovering()
}

// Recovering reports whether the store may have lost changes that this node has not saved again yet. Operators must not stop
// the node meanwhile.
func (r *Rollbacks) Recovering() bool {
	outdated := func(incarnation int64) bool {
		return incarnation != 0 && incarnation != r.env.Store.Incarnation()
	}
	return outdated(r.Recovered.Load()) || outdated(r.Resaved.Load())
}
