package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
	"cartd/internal/base/pg/primary"
	"cartd/migrations/additions"
)

// probe returns nil if the database is reachable and usable. It completes a deferred setup and recreates missing
// tables.
func (s *Store) probe(ctx context.Context) error {
	if err := s.setUp(ctx); err != nil {
		return err
	}
	return s.recreateTables(ctx)
}

var errNoTables = errors.New("the cart tables are missing")

// recreateDelay is how long the tables must be missing before the store recreates them. Restoring a dump drops the
// tables and creates them again a moment later.
const recreateDelay = 2 * time.Second

// recreateTables creates the tables again if they have been missing for recreateDelay, which means that an empty
// database has replaced the old one. The nodes then save the carts that they hold.
func (s *Store) recreateTables(ctx context.Context) error {
	waiting, cancel := s.withTimeout(ctx)
	defer cancel()
	missing, err := s.tablesMissing(waiting)
	if missing {
		s.readers.Reset() // so that new connections identify the new tables
	}
	if err != nil || !missing || s.opts.ReadOnly {
		s.emptySince = time.Time{}
		return err
	}
	if s.emptySince.IsZero() {
		s.emptySince = time.Now()
	}
	if time.Since(s.emptySince) < recreateDelay {
		return errNoTables
	}
	s.log.Error("the database has no cart tables; recreating them empty; run cartd restore to bring the carts back from a backup")
	if _, err := migrate(ctx, s.source); err != nil {
		return err
	}
	missing, err = s.tablesMissing(waiting)
	if missing {
		err = fmt.Errorf("%w, although goose_db_version says that they were created; restore them, or if that table is another application's, %s",
			errNoTables, additions.UseOwnSchema)
	}
	return err
}

func (s *Store) tablesMissing(ctx context.Context) (missing bool, err error) {
	rows, err := s.readers.Query(ctx, "SELECT to_regclass('carts') IS NULL")
	if err != nil {
		return false, err
	}
	return pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
}

// withBreaker runs operation unless the circuit breaker is open, and opens the breaker if the result shows that the
// database is unreachable. The error wraps store.ErrUnavailable if the operation may be retried.
func (s *Store) withBreaker(ctx context.Context, operation func() error) error {
	switch err := ctx.Err(); {
	case s.closed.Load():
		return ErrClosed
	case err != nil:
		return err
	}
	generation, err := s.breaker.enter()
	if err != nil {
		return err
	}
	begin := time.Now()
	err = operation()
	s.reaper.Observe(err)
	switch {
	case pg.BecameReadOnly(err):
		s.recordResponse()
		s.reset() // new connections will find the writable server
		err = fmt.Errorf("%w: %w", pg.ErrNoWrites, err)
	case errors.Is(err, pg.ErrReadOnly):
		s.recordResponse() // reads still work
	case pg.IsUnreachable(err), pg.IsMissingTable(err), pg.IsLoginRejected(err) && s.noReaderConns():
		s.openBreaker(generation, err)
	case primary.IsFull(err): // no probe can be written, so counting this as a response would rule out the standbys
	case !pg.IsClientTimeout(err):
		s.recordResponse()
	// A timeout indicates an outage only if the caller waited long enough and no other call got a response meanwhile.
	case time.Since(begin) >= s.silenceLimit() && s.uptime()-time.Duration(s.lastResponse.Load()) >= s.silenceLimit():
		s.openBreaker(generation, err)
	}
	return retryable(s.withCause(ctx, err))
}

// noReaderConns reports whether the reader pool has no connections. Existing connections keep working after the server
// starts to reject logins.
func (s *Store) noReaderConns() bool {
	stats := poolStats(s.readers)
	return stats.Used+stats.Idle == 0
}

// silenceLimit returns how long the database may leave all requests unanswered before it counts as unreachable.
func (s *Store) silenceLimit() time.Duration {
	return min(time.Second, (s.opts.ConnectTimeout+s.opts.StatementTimeout)/2)
}

func (s *Store) recordResponse() { s.lastResponse.Store(int64(s.uptime())) }

// uptime returns the monotonic time since the store was opened.
func (s *Store) uptime() time.Duration { return time.Since(s.opened) }

// openBreaker opens the circuit breaker and discards all connections, which will not recover.
func (s *Store) openBreaker(generation uint64, err error) {
	if !s.closed.Load() && s.breaker.open(generation, err) {
		s.reset()
	}
}

// reset closes all connections. A connection that is in use is closed when it is released.
func (s *Store) reset() {
	s.writers.Reset()
	s.readers.Reset()
}

// withTimeout returns a context whose deadline allows for one connection attempt per host and one statement.
func (s *Store) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Duration(s.hosts)*s.opts.ConnectTimeout+s.opts.StatementTimeout)
}

// responsiveFor is how long a successful inspection counts. It is a little longer than the interval between them.
const responsiveFor = 1250 * time.Millisecond

// Responsive implements [store.Server], with [Store.Inspect] as the check. It is false after the connections were
// discarded, because only a new one identifies the server.
func (s *Store) Responsive() bool {
	at := s.breaker.inspected.Load()
	return at != nil && time.Since(*at) < responsiveFor && s.Reachable() == nil && !s.noReaderConns()
}

func (s *Store) recordInspection(err error) {
	if err != nil {
		s.breaker.inspected.Store(nil)
		return
	}
	s.breaker.inspected.Store(new(time.Now()))
}
