package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// identify sets the incarnation from the server's start time and the OIDs of the database and the carts table. It runs
// on each new reader connection. A server that rejects the query is still usable.
func (s *Store) identify(ctx context.Context, c *pgx.Conn) error {
	var started time.Time
	var database, table int64
	err := c.QueryRow(ctx, "SELECT pg_postmaster_start_time(), oid::bigint, coalesce(to_regclass('carts')::oid::bigint, 0) "+
		"FROM pg_database WHERE datname = current_database()").Scan(&started, &database, &table)
	var pgErr *pgconn.PgError
	switch {
	case err == nil:
		s.incarnation.Store(started.UnixMicro() + database + table<<32)
	case !errors.As(err, &pgErr):
		return err
	}
	return nil
}

// Incarnation returns a number that changes whenever the database may have been rolled back. It changes when the store
// connects to a different or restarted server, or to a different database or table, as after a point-in-time recovery,
// a restored dump or a failover. It also changes when the database is found emptied. It is 0 before the first
// connection.
func (s *Store) Incarnation() int64 { return s.incarnation.Load() + s.timesEmptied.Load() }
