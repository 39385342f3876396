package pg

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// ErrUnsafe means that the server runs with fsync=off, so that it can lose acknowledged commits.
var ErrUnsafe = errors.New("postgres: the server runs with fsync=off and loses commits in a crash")

// IsConflict reports whether the server aborted a transaction because of a serialization failure or a deadlock.
func IsConflict(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "40001" || e.Code == "40P01")
}

// IsMissingTable reports whether err is an undefined-table error. An empty database may have replaced the old one.
func IsMissingTable(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42P01"
}

// IsPermissionDenied reports whether the role lacks a privilege.
func IsPermissionDenied(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42501"
}

// IsMissingColumn reports whether err is an undefined-column error.
func IsMissingColumn(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42703"
}

// IsRejection reports whether the server rejected the statement or its data, as opposed to failing because of its own
// condition or the network.
func IsRejection(err error) bool {
	var e *pgconn.PgError
	if !errors.As(err, &e) || errors.As(err, new(*pgconn.ConnectError)) || isSessionTimeout(err) {
		return false
	}
	switch e.Code {
	case "25006", // read-only transaction: a standby after a failover
		"40001", "40P01", "40003", // serialization failure, deadlock, outcome unknown
		"42P01", // undefined table, which the caller may create again
		"55P03", // lock not available
		"57014": // statement_timeout
		return false
	}
	switch class := e.Code[:min(2, len(e.Code))]; class {
	case "08", // connection exception
		"53", // out of disk space, memory or connections
		"57", // shutting down, crashed or starting
		"58": // operating system error
		return false
	}
	return true
}

// IsTimeout reports whether a statement timed out on the server or the client, or could not get a lock.
func IsTimeout(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code == "57014" || e.Code == "55P03"
	}
	return IsClientTimeout(err)
}

// IsClientTimeout reports whether the client stopped waiting for a response, because of a timeout or a cancellation.
func IsClientTimeout(err error) bool {
	var network net.Error
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err) {
		return true
	}
	return errors.As(err, &network) && network.Timeout()
}

// IsUnreachable reports whether the network or the server is down, or the server is starting or stopping. A server that
// rejects a statement or a login, or has no free connections, is still reachable.
func IsUnreachable(err error) bool {
	var e *pgconn.PgError
	switch {
	case err == nil || IsClientTimeout(err) || isLoginMisconfigured(err):
		return false
	case errors.As(err, &e):
		return IsBrokenConn(err) || e.Code == "57P03" || strings.HasPrefix(e.Code, "08")
	}
	return IsBrokenConn(err) || errors.As(err, new(*pgconn.ConnectError))
}

// HasCode reports whether err is an error from the server whose SQLSTATE starts with prefix.
func HasCode(err error, prefix string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.HasPrefix(e.Code, prefix)
}

// IsBrokenConn reports whether a connection was lost. The driver either wraps the error from the network or the server,
// or reports that it has already closed the connection.
func IsBrokenConn(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code == "57P01" || e.Code == "57P02" || isSessionTimeout(err) // shutdown, termination or crash
	}
	if _, ok := errors.AsType[pgx.ScanArgError](err); ok {
		return false
	}
	var network net.Error
	return errors.As(err, &network) || errors.Is(err, net.ErrClosed) || isEOF(err) ||
		strings.HasSuffix(err.Error(), "conn closed")
}

// IsCorrupt reports whether the server found its own data or index files corrupted.
func IsCorrupt(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "XX001" || e.Code == "XX002")
}
