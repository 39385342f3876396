package node

import (
	"context"
	"sync/atomic"
	"time"

	"cartd/cart/postgres"
	"cartd/gossip/replication"
)

const (
	// clockEvery is the interval between reads of the database's clock. clockTimeout bounds each read, and therefore
	// the age of its result.
	clockEvery   = 5 * time.Second
	clockTimeout = 2 * time.Second
)

// databaseClock is a store whose server has its own clock.
type databaseClock interface {
	Time(ctx context.Context) (time.Time, error)
}

var _ databaseClock = (*postgres.Store)(nil)

// reportDatabaseTime periodically passes the database's time to core until ctx is done. The nodes of a region use it as
// one more vote on which clock is wrong. While the database is unreachable, its last reading stays valid for a while.
func reportDatabaseTime(ctx context.Context, db databaseClock, core *replication.Core) {
	every(ctx, clockEvery, func() {
		query, cancel := context.WithTimeout(ctx, clockTimeout)
		defer cancel()
		if clock, err := db.Time(query); err == nil {
			core.Witness(clock)
		}
	})
}

const (
	// minClockStep is the smallest step of the wall clock that can make a node's peers outvote it.
	minClockStep = 30 * time.Second
	// clockStepPause covers a few ticks of the gossip core, each of which reports a step to the peers.
	clockStepPause = 100 * time.Millisecond
)

// stepGate holds requests back for a moment after the wall clock has stepped. If all clocks of a region step at once, as
// when their time server is corrected, each node takes itself for the skewed one until it has heard from its peers, and
// would reject writes meanwhile.
type stepGate struct {
	wall    func() time.Time
	started time.Time    // the origin of the monotonic times
	lead    atomic.Int64 // the wall clock minus the monotonic time, as of the last step
	openAt  atomic.Int64 // the monotonic time at which the pause ends
}

func newStepGate(wall func() time.Time) *stepGate {
	g := &stepGate{wall: wall, started: time.Now()}
	g.lead.Store(wall().UnixNano())
	return g
}

// wait returns at once, unless a step was noticed within the last clockStepPause.
func (g *stepGate) wait() {
	elapsed := time.Since(g.started)
	lead := g.wall().UnixNano() - int64(elapsed)
	if time.Duration(lead-g.lead.Load()).Abs() >= minClockStep {
		g.openAt.Store(int64(elapsed + clockStepPause)) // first, so that no caller sees the new lead without the pause
		g.lead.Store(lead)
	}
	if remaining := time.Duration(g.openAt.Load()) - elapsed; remaining > 0 {
		time.Sleep(remaining)
	}
}
