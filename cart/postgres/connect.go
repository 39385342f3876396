package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func isEOF(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func setDefault(params map[string]string, name, value string) {
	if _, ok := params[name]; !ok {
		params[name] = value
	}
}

// durabilitySettings returns the server's fsync and synchronous_commit settings, which determine whether it can lose
// acknowledged commits. A database without these settings is assumed to be durable.
func durabilitySettings(ctx context.Context, c querier) (map[string]string, error) {
	rows, err := c.Query(ctx, "SELECT name, setting FROM pg_settings WHERE name IN ('fsync', 'synchronous_commit')")
	if err != nil {
		return nil, fmt.Errorf("read the server's settings: %w", err)
	}
	defer rows.Close()
	all := make(map[string]string)
	for rows.Next() {
		var name, setting string
		if err := rows.Scan(&name, &setting); err != nil {
			return nil, err
		}
		all[name] = setting
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("read the server's settings: %w", err)
	}
	return all, nil
}

// checkServer returns an error that wraps ErrUnsafe if the server runs with fsync=off, unless the options allow that.
// It logs a warning for synchronous_commit=off.
func (o Options) checkServer(ctx context.Context, c querier, log *slog.Logger) error {
	all, err := durabilitySettings(ctx, c)
	if err != nil {
		return err
	}
	switch {
	case all["fsync"] != "off" || o.ReadOnly: // a read-only store needs no durability
	case o.FsyncElsewhere:
		log.Warn("the database runs with fsync=off; trusting --database-fsync-elsewhere that its storage makes commits durable, which cartd cannot verify")
	default:
		return fmt.Errorf("%w; if its storage makes commits durable anyway, as some managed services do, set --database-fsync-elsewhere",
			ErrUnsafe)
	}
	if all["synchronous_commit"] == "off" {
		log.Warn("the database runs with synchronous_commit=off; a server crash loses the most recent acknowledged writes; set it to on")
	}
	return nil
}

// checkConnection runs checkServer on a new connection for commits, without logging. The server may have been replaced
// since Open checked it.
func (o Options) checkConnection(ctx context.Context, c *pgx.Conn) error {
	return o.checkServer(ctx, c, slog.New(slog.DiscardHandler))
}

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
