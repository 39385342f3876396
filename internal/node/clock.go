package node

import (
	"context"
	"time"

	"cartd/cart/postgres"
	"cartd/gossip"
)

const (
	// clockEvery is how often the database is asked for the time, and clockTimeout how old the answer is at most.
	clockEvery   = 5 * time.Second
	clockTimeout = 2 * time.Second
)

// timekeeper is a database with a clock of its own.
type databaseClock interface {
	Time(ctx context.Context) (time.Time, error)
}

var _ databaseClock = (*postgres.Store)(nil)

// reportDatabaseTime tells what the clock of the database says, by which the nodes of a region find out whose is off. When it cannot
// be asked, what it said before goes on counting for a while.
func reportDatabaseTime(ctx context.Context, db databaseClock, core *gossip.Core) {
	every(ctx, clockEvery, func() {
		query, cancel := context.WithTimeout(ctx, clockTimeout)
		defer cancel()
		if clock, err := db.Time(query); err == nil {
			core.Witness(clock)
		}
	})
}
