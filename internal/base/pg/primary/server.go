package primary

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// identity is the same for all routes to one running primary. It is zero for a server that the rule ignores.
type identity struct {
	system   int64
	timeline int64
	started  int64 // in Unix microseconds
}

// server is the result of inspecting one host.
type server struct {
	identity
	incarnation string // the value of [Incarnation]
	host        string
	standby     bool
	writable    bool
	written     int64 // the latest timeline in its history on which a node has written; 0 if unknown
	firstUsed   int64 // when a node first wrote on that timeline, in Unix microseconds; 0 if unknown
	locked      bool  // a record could not be read, so written may be too low
	err         error // why the host could not be inspected
}

// used reports whether a node has written on the server's own timeline.
func (s server) used() bool { return s.written == s.timeline }

// tooManyConnections is the SQLSTATE of a server that has no free connections.
const tooManyConnections = "53300"

// full reports whether the server runs, but has no free connections. A full pooler does not show that, because it refuses
// a client before it looks for its server.
func (s server) full() bool {
	e, ok := errors.AsType[*pgconn.PgError](s.err)
	return ok && e.Code == tooManyConnections
}

// fullPoolerMessages are parts of the errors of full poolers, in lower case. Their SQLSTATEs are not specific.
var fullPoolerMessages = []string{
	"no more connections allowed",    // PgBouncer
	"client connections exceeded",    // PgBouncer's limit for a database or user
	"max client connections reached", // Supavisor
	"max clients reached",            // Supavisor in session mode
}

// IsFull reports whether a server or a pooler has refused a connection because it has too many.
func IsFull(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}

	message := strings.ToLower(e.Message)
	fullPooler := slices.ContainsFunc(fullPoolerMessages, func(part string) bool { return strings.Contains(message, part) })
	return e.Code == tooManyConnections || fullPooler
}

// TimelineHex is the SQL expression for a primary's timeline, as eight hexadecimal digits. The timeline in pg_control_checkpoint is
// outdated for minutes after a promotion, so this takes it from the WAL file's name.
const TimelineHex = "substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"

// Incarnation is the SQL expression for a text that identifies a running primary. It changes after a restart or a promotion.
// Nodes of different releases compare its hash, so the format must not change.
const Incarnation = TimelineHex + " || extract(epoch FROM pg_postmaster_start_time())::TEXT"

const (
	timeline = "('x' || " + TimelineHex + ")::BIT(32)::BIGINT"
	system   = "(SELECT system_identifier FROM pg_control_system())"

	// selectIdentity returns no row on a standby, which would reject it under SERIALIZABLE. It reads no table, so no lock can
	// delay a connection.
	selectIdentity = `SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
		SELECT ` + Incarnation + `, ` + system + `, ` + timeline + `, (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::BIGINT,
			(current_setting('transaction_read_only') = 'off')::INT
		WHERE NOT pg_is_in_recovery()`
)

// identify inspects the server behind conn, apart from its records.
func identify(ctx context.Context, host string, conn *pgconn.PgConn) server {
	row, err := queryRow(ctx, conn, selectIdentity)
	switch {
	case isUnsupported(err):
		return server{host: host}
	case err != nil:
		return server{host: host, err: err}
	case len(row) == 0:
		return server{host: host, standby: true}
	}

	numbers, err := parseIntegers(row[1:])
	if err != nil {
		return server{host: host, err: err}
	}
	return server{
		identity:    identity{system: numbers[0], timeline: numbers[1], started: numbers[2]},
		incarnation: string(row[0]),
		host:        host,
		writable:    numbers[3] == 1,
	}
}

// isUnsupported reports whether a statement needs a function, a privilege or a lock that this session cannot have.
func isUnsupported(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	switch class := e.Code[:min(2, len(e.Code))]; class {
	case "08", "53", "57": // the connection, the server's resources, a shutdown or a timeout
		return false
	}
	return true
}

// queryRow returns the first row of the last statement in sql, or nil. The statements share one transaction and one round trip,
// and leave no state in a pooler's session.
func queryRow(ctx context.Context, conn *pgconn.PgConn, sql string) ([][]byte, error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	rows := results[len(results)-1].Rows
	if len(rows) == 0 {
		return nil, nil
	}
	return rows[0], nil
}

// queryIntegers is like queryRow for a row of integers.
func queryIntegers(ctx context.Context, conn *pgconn.PgConn, sql string) ([]int64, error) {
	row, err := queryRow(ctx, conn, sql)
	if err != nil {
		return nil, err
	}
	return parseIntegers(row)
}

// parseIntegers returns the values of a row, with 0 for NULL.
func parseIntegers(row [][]byte) (integers []int64, err error) {
	integers = make([]int64, len(row))
	for i, text := range row {
		if text == nil {
			continue
		}
		integers[i], err = strconv.ParseInt(string(text), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("inspect the server: %w", err)
		}
	}
	return integers, nil
}
