package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
)

// Stats holds a store's counters since Open and its current state, for metrics.
type Stats struct {
	Commits    int64         // successful commits
	Changes    int64         // changes in successful commits
	Rows       int64         // snapshots written
	Fragments  int64         // changes stored as fragments because they could not be joined into a snapshot
	Conflicts  int64         // rows written again because of a concurrent update
	Refused    int64         // commits that failed with a retryable error
	CommitTime time.Duration // total duration of successful commits
	LastBatch  int           // changes in the last successful commit
	LastCommit time.Duration // duration of the last successful commit

	Reachable bool
	AwaySince time.Time // when the database became unreachable; zero while it is reachable
	Outages   int64     // number of times the database became unreachable
	LastError error     // cause of the latest outage, or nil
	Damaged   int       // carts found damaged and not replaced since
	Newer     int       // carts found to be written by a later release
	Unlisted  error     // why carts cannot be listed, or nil

	Writers, Readers Pool
}

// Pool holds the statistics of a connection pool.
type Pool struct {
	Used, Idle, Max int           // numbers of connections
	Waits           int64         // times that a caller had to wait for a connection, since Open
	Waited          time.Duration // total time spent waiting
}

// Stats returns the current statistics.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	stats := s.stats
	stats.Damaged = len(s.damaged)
	s.mu.Unlock()
	stats.Newer = len(s.newer.All())
	s.breaker.mu.Lock()
	stats.Reachable = s.breaker.cause == nil
	stats.Outages = s.breaker.outages
	stats.LastError = s.breaker.lastCause
	if !stats.Reachable {
		stats.AwaySince = s.breaker.since
	}
	s.breaker.mu.Unlock()
	stats.Writers, stats.Readers = poolStats(s.writers), poolStats(s.readers)
	return stats
}

// Reachable returns nil if the database is reachable, and otherwise the cause of the outage. It does not query the
// database.
func (s *Store) Reachable() error { return s.breaker.reason() }

// AllowedConns returns the server's max_connections, less the reserved ones. It returns 0 before the first connection and
// behind a pooler. It does not query the database.
func (s *Store) AllowedConns() int { return s.readers.AllowedConns() }

func poolStats(p *pg.Pool) Pool {
	stats := p.Stat()
	return Pool{
		Used: int(stats.AcquiredConns()), Idle: int(stats.IdleConns()), Max: int(stats.MaxConns()),
		Waits: stats.EmptyAcquireCount(), Waited: stats.EmptyAcquireWaitTime(),
	}
}

const (
	selectSize   = "SELECT pg_total_relation_size('carts') + pg_total_relation_size('fragments')"
	measureEvery = 10 * time.Second
)

type measurement struct {
	bytes int64
	at    time.Time
}

// Size returns the size in bytes of the tables and their indexes, as last measured by [Store.Inspect], or 0 if it is
// unknown. It does not query the database.
func (s *Store) Size() (bytes int64) {
	if m := s.size.Load(); m != nil {
		return m.bytes
	}
	return 0
}

// measure refreshes the size, at most once per measureEvery. Errors are ignored, because a server that cannot report
// the size is still usable.
func (s *Store) measure(ctx context.Context) {
	if m := s.size.Load(); m != nil && time.Since(m.at) < measureEvery {
		return
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	m := measurement{at: time.Now()}
	if rows, err := s.readers.Query(ctx, selectSize); err == nil {
		m.bytes, _ = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	s.size.Store(&m)
}
