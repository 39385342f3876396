package node

import (
	"context"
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
