package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// probe returns nil where the database can be reached and may be used.
func (s *Store) probe(ctx context.Context) error {
	if err := s.setUp(ctx); err != nil {
		return err
	}
	return s.recreateTables(ctx)
}

var errNoTables = errors.New("the cart tables are missing")

// emptyFor is how long the tables of a database are missing before they are made anew: who restores a dump drops them, and
// makes them itself a moment later.
const recreateDelay = 2 * time.Second

// restoreTables makes the tables of a database that was set up and has none any more: an empty one took its place. What
// the nodes hold they write there.
func (s *Store) recreateTables(ctx context.Context) error {
	waiting, cancel := s.withTimeout(ctx)
	defer cancel()
	missing, err := s.tablesMissing(waiting)
	if missing {
		s.readers.Reset() // to be identified anew when there are tables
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
	s.log.Error("the database has no cart tables; recreating them")
	if _, err := migrate(ctx, s.config, s.opts); err != nil {
		return err
	}
	missing, err = s.tablesMissing(waiting)
	if missing {
		err = fmt.Errorf("%w, although goose_db_version says that they were created", errNoTables)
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

// reach runs an operation, unless the database is known to be out of reach, and takes note of what
// it learned of that. Errors wrap cart.ErrNoRoom where the same may be tried again.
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
	switch {
	case becameReadOnly(err):
		s.recordResponse()
		s.reset() // who connects anew finds the server that takes writes
		err = fmt.Errorf("%w: %w", errNoWrites, err)
	case errors.Is(err, errReadOnly):
		s.recordResponse() // it can be read
	case isUnreachable(err), isMissingTable(err), isLoginRejected(err) && s.noReaderConns():
		s.openBreaker(generation, err)
	case !isClientTimeout(err):
		s.recordResponse()
	// A timeout says nothing where the caller had no time, or others got their answers meanwhile.
	case time.Since(begin) >= s.silenceLimit() && time.Since(time.Unix(0, s.lastResponse.Load())) >= s.silenceLimit():
		s.openBreaker(generation, err)
	}
	return retryable(s.withCause(ctx, err))
}

// unconnected reports whether no connection for loads is left. Those that were made before logins were refused go on working.
func (s *Store) noReaderConns() bool {
	stats := poolStats(s.readers)
	return stats.Used+stats.Idle == 0
}

// silence is how long nothing may be heard of a database that was asked something.
func (s *Store) silenceLimit() time.Duration {
	return min(time.Second, (s.opts.ConnectTimeout+s.opts.StatementTimeout)/2)
}

func (s *Store) recordResponse() { s.lastResponse.Store(time.Now().UnixNano()) }

// lost opens the breaker. The connections that there are will not get better.
func (s *Store) openBreaker(generation uint64, err error) {
	if !s.closed.Load() && s.breaker.open(generation, err) {
		s.reset()
	}
}

// reset has every connection closed, once it is not used any more.
func (s *Store) reset() {
	s.writers.Reset()
	s.readers.Reset()
}

// patience returns a context that ends when the answer of a statement, and the connection that it
// may need, to the last of several hosts, are overdue.
func (s *Store) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Duration(s.hosts)*s.opts.ConnectTimeout+s.opts.StatementTimeout)
}
