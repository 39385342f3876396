package pg

import (
	"context"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// settings holds the names and values of the server parameters that a pool's statements run with.
type settings struct{ names, values []string }

// settings returns the server parameters for a pool's statements. It removes the statement timeout from c's startup
// parameters, because poolers reject most startup parameters.
func (o Options) settings(c *pgx.ConnConfig, statementLimit time.Duration) settings {
	const timeout = "statement_timeout"
	// The server should time out before the client does, because that keeps the connection usable.
	setDefault(c.RuntimeParams, timeout, strconv.FormatInt(statementLimit.Milliseconds(), 10))
	s := settings{[]string{timeout}, []string{c.RuntimeParams[timeout]}}
	delete(c.RuntimeParams, timeout)
	s.names = append(s.names, "client_min_messages")
	s.values = append(s.values, "warning") // canceledWaits needs warnings
	if o.ReadOnly {
		// The first setting applies to later transactions, the second to the current one.
		s.names = append(s.names, "default_transaction_read_only", "transaction_read_only")
		s.values = append(s.values, "on", "on")
	}
	return s
}

// setForTransaction applies the settings to the current transaction. It also identifies the server, because a pooler
// may switch servers at any time.
const setForTransaction = `SELECT pg_is_in_recovery(), pg_postmaster_start_time(), count(set_config(name, setting, true))
	FROM unnest($1::TEXT[], $2::TEXT[]) AS s (name, setting) WHERE current_setting(name, true) IS NOT NULL`

// errPooledStandby imitates the error that a standby returns for a write.
var errPooledStandby = &pgconn.PgError{Severity: "ERROR", Code: "25006", Message: "the connection pooler routes to a standby"}

// setForSession applies the settings to the session, if the backend's process id is the one that the client was given.
// A pooler makes up that id, so the statement does nothing behind one. It skips the settings that a server which
// only resembles PostgreSQL may lack. Each row has the number of connections that the server allows, and the
// default isolation level. Setting that level to itself keeps a reload of the server's configuration from changing it.
const setForSession = `SELECT set_config(name, setting, false), greatest(0, current_setting('max_connections', true)::BIGINT
		- coalesce(current_setting('superuser_reserved_connections', true)::BIGINT, 0)
		- coalesce(current_setting('reserved_connections', true)::BIGINT, 0)),
		set_config('default_transaction_isolation', current_setting('default_transaction_isolation'), false)
	FROM unnest($1::TEXT[], $2::TEXT[]) AS s (name, setting)
	WHERE pg_backend_pid()::BIGINT = $3 AND current_setting(name, true) IS NOT NULL`

// session describes a new connection.
type session struct {
	direct       bool           // it does not go through a pooler
	allowedConns int64          // the server's max_connections, less the reserved ones; 0 if unknown, as behind a pooler
	level        pgx.TxIsoLevel // of transactions that name none; empty if unknown, as behind a pooler
}

// sessionLevel is the CustomData key of a connection's session.level.
const sessionLevel = "cartd: isolation level"

// begin applies the settings and keepAlives, which may be empty, to the session of a new connection.
func (s settings) begin(ctx context.Context, c *pgx.Conn, keepAlives settings) (found session, _ error) {
	query := setForSession
	args := []any{pgx.QueryExecModeExec, s.names, s.values, int64(c.PgConn().PID())}
	if len(keepAlives.names) > 0 {
		query += setKeepAlives
		args = append(args, keepAlives.names, keepAlives.values)
	}

	rows, err := c.Query(ctx, query, args...)
	if err != nil {
		return found, err
	}
	_, err = pgx.ForEachRow(rows, []any{nil, &found.allowedConns, &found.level}, func() error {
		found.direct = true
		return nil
	})
	return found, err
}
