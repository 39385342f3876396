package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

func isEOF(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

func parseURL(text string) (*pgxpool.Config, error) {
	// The scheme alone: the driver takes several hosts, also [::1]:5432,[::2]:5432, of which net/url would make nothing.
	scheme, _, _ := strings.Cut(text, "://")
	if err := checkScheme(scheme + "://"); err != nil {
		return nil, err
	}
	config, err := pgxpool.ParseConfig(text)
	if err != nil {
		return nil, errURL
	}
	return config, nil
}

// Address returns where a database is, as host:port/name, without user and password. Several hosts are separated by
// commas.
func Address(text string) (string, error) {
	config, err := parseURL(text)
	if err != nil {
		return "", err
	}
	return strings.Join(hosts(config), ",") + "/" + config.ConnConfig.Database, nil
}

// hosts returns those of a URL, with their ports.
func hosts(config *pgxpool.Config) []string {
	c := config.ConnConfig
	all := []string{hostPort(c.Host, c.Port)}
	for _, f := range c.Fallbacks { // a host is there twice where it is tried with TLS and without
		if host := hostPort(f.Host, f.Port); !slices.Contains(all, host) {
			all = append(all, host)
		}
	}
	return all
}

func hostPort(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

func setDefault(params map[string]string, name, value string) {
	if _, ok := params[name]; !ok {
		params[name] = value
	}
}

// safety returns those of a server's settings that tell whether it may lose what it acknowledged.
// Databases that have no such settings are taken at their word.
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

// checkServer refuses a server that may lose what it acknowledged.
func (o Options) checkServer(ctx context.Context, c querier, log *slog.Logger) error {
	all, err := durabilitySettings(ctx, c)
	if err != nil {
		return err
	}
	switch {
	case all["fsync"] != "off" || o.ReadOnly: // of which nothing is wanted to last
	case o.FsyncElsewhere:
		log.Warn("the database runs with fsync=off; trusting --database-fsync-elsewhere that its storage makes commits durable, which cartd cannot verify")
	default:
		return fmt.Errorf("%w; if its storage makes commits durable anyway, as some managed services do, set --database-fsync-elsewhere", ErrUnsafe)
	}
	if all["synchronous_commit"] == "off" {
		log.Warn("the database runs with synchronous_commit=off; a server crash loses the most recent acknowledged writes")
	}
	return nil
}

// checkConnection refuses a connection for commits to a server that may lose them, as another one may
// that took the place of the one that Open saw.
func (o Options) checkConnection(ctx context.Context, c *pgx.Conn) error {
	return o.checkServer(ctx, c, slog.New(slog.DiscardHandler))
}

// identify notes which database and table it is that a connection was made to, and of which server. One that does not tell
// is none the worse.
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

// Incarnation changes when connections are made to another server, database or table than before, or to a server that was
// started again, as they are after a recovery to a point in time, a restored dump and a failover; and when the database is found
// emptied. It is 0 until there was a connection.
func (s *Store) Incarnation() int64 { return s.incarnation.Load() + s.timesEmptied.Load() }
