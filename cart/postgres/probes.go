package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
)

var errNoProbes = errors.New("the table cartd_probes is missing, or this role may not use it; " +
	"run cartd migrate as the owner of the tables, and grant the same privileges as on carts")

const (
	selectProbesUsable = `SELECT coalesce(bool_and(has_table_privilege(to_regclass('cartd_probes')::oid, privilege)), FALSE)
		FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS privilege`

	// insertProbe also deletes old probes. A probe need not be durable, so it waits for neither the disk nor a standby.
	insertProbe = `WITH trimmed AS (
			DELETE FROM cartd_probes WHERE value IN (
				SELECT value FROM cartd_probes WHERE written_at < now() - INTERVAL '1 minute' FOR UPDATE SKIP LOCKED))
		INSERT INTO cartd_probes (value, written_at)
		SELECT $1::BIGINT, now() WHERE set_config('synchronous_commit', 'off', TRUE) IS NOT NULL
		ON CONFLICT (value) DO NOTHING`

	selectProbes = `SELECT EXISTS (SELECT FROM cartd_probes WHERE value = $1), EXISTS (SELECT FROM cartd_probes WHERE value = $2)`
)

// WriteProbe stores a value for at least a minute, unless the server crashes. Another node that finds the value with
// [Store.FindProbes] uses the same database.
func (s *Store) WriteProbe(ctx context.Context, value int64) error {
	return s.writeProbeOn(ctx, s.writers, value)
}

func (s *Store) writeProbeOn(ctx context.Context, p *pg.Pool, value int64) error {
	err := s.withProbes(ctx, p, func(ctx context.Context) error {
		var usable bool // checked first, so that retries do not fill the server's log with errors
		if err := p.ScanOnlyRow(ctx, []any{&usable}, selectProbesUsable); err != nil {
			return err
		}
		if !usable {
			return errNoProbes
		}
		// Begin uses READ COMMITTED. Under a stricter default, concurrent probes would abort each other.
		return pgx.BeginFunc(ctx, p, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, insertProbe, value)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("postgres: write a probe: %w", err)
	}
	return nil
}

// FindProbes reports which of two values [Store.WriteProbe] has stored, as of one snapshot.
func (s *Store) FindProbes(ctx context.Context, own, other int64) (hasOwn, hasOther bool, err error) {
	// The writer pool leads to the database that gets the commits.
	err = s.withProbes(ctx, s.writers, func(ctx context.Context) error {
		return s.writers.ScanOnlyRow(ctx, []any{&hasOwn, &hasOther}, selectProbes, own, other)
	})
	if err != nil {
		return false, false, fmt.Errorf("postgres: find probes: %w", err)
	}
	return hasOwn, hasOther, nil
}

// withProbes runs statements on p. Calls take turns, so that many peers cannot take all connections from the commits. Their
// failures never open the circuit breaker: a missing or locked table of probes is no outage.
func (s *Store) withProbes(ctx context.Context, p *pg.Pool, run func(context.Context) error) error {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	select {
	case s.probeTurn <- struct{}{}:
		defer func() { <-s.probeTurn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.Reachable(); err != nil {
		return err
	}
	return p.RetryIfBroken(ctx, run)
}
