package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/rules"
	"cartd/cart/store"
)

var (
	// ErrNewerSchema means that a later release has migrated the database.
	ErrNewerSchema = errors.New("postgres: the database was migrated by a later release")
	// ErrUnsafe means that the server runs with fsync=off, so that it can lose acknowledged commits.
	ErrUnsafe = errors.New("postgres: the server runs with fsync=off and loses commits in a crash")
	// ErrClosed is returned by the methods of a closed store.
	ErrClosed = errors.New("postgres: the store is closed")
)

// isConflict reports whether the server aborted a transaction because of a serialization failure or a deadlock.
func isConflict(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "40001" || e.Code == "40P01")
}

// isMissingTable reports whether err is an undefined-table error. An empty database may have replaced the old one.
func isMissingTable(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42P01"
}

func isPermissionDenied(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42501"
}

func isMissingColumn(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "42703"
}

// retryable wraps err in store.ErrUnavailable, so that the caller retries the same changes. This applies to every error
// except ErrClosed: the nodes may hold the only copy of the changes, and an operator can fix the cause.
func retryable(err error) error {
	if err == nil || errors.Is(err, ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
}

// isRejection reports whether the server rejected the statement or its data, as opposed to failing because of its own
// condition or the network.
func isRejection(err error) bool {
	var e *pgconn.PgError
	if !errors.As(err, &e) || errors.As(err, new(*pgconn.ConnectError)) || isSessionTimeout(err) {
		return false
	}
	switch e.Code {
	case "25006", // read-only transaction: a standby after a failover
		"40001", "40P01", "40003", // serialization failure, deadlock, outcome unknown
		"42P01", // undefined table; the store recreates it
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

// isTimeout reports whether a statement timed out on the server or the client, or could not get a lock.
func isTimeout(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code == "57014" || e.Code == "55P03"
	}
	return isClientTimeout(err)
}

// isClientTimeout reports whether the client stopped waiting for a response, because of a timeout or a cancellation.
func isClientTimeout(err error) bool {
	var network net.Error
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err) {
		return true
	}
	return errors.As(err, &network) && network.Timeout()
}

// isUnreachable reports whether the network or the server is down, or the server is starting or stopping. A server that
// rejects a statement or a login, or has no free connections, is still reachable.
func isUnreachable(err error) bool {
	var e *pgconn.PgError
	switch {
	case err == nil || isClientTimeout(err) || isLoginMisconfigured(err):
		return false
	case errors.As(err, &e):
		return isBrokenConn(err) || e.Code == "57P03" || strings.HasPrefix(e.Code, "08")
	}
	return isBrokenConn(err) || errors.As(err, new(*pgconn.ConnectError))
}

// hasCode reports whether err is an error from the server whose SQLSTATE starts with prefix.
func hasCode(err error, prefix string) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.HasPrefix(e.Code, prefix)
}

// mayBeSetUpLater reports whether a lazy Open may succeed despite the setup error err. It may not if the server rejects
// the user, does not have the database, is unsafe, or has a newer schema or another application's tables, because these
// errors most likely mean a misconfiguration.
func mayBeSetUpLater(err error) bool {
	if hasCode(err, "28") || hasCode(err, "3D") {
		return false
	}
	return err != nil && !errors.Is(err, ErrUnsafe) && !errors.Is(err, ErrNewerSchema) && !errors.Is(err, errForeignTables)
}

// isBrokenConn reports whether a connection was lost. The driver either wraps the error from the network or the server,
// or reports that it has already closed the connection.
func isBrokenConn(err error) bool {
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

// isCorrupt reports whether the server found its own data or index files corrupted.
func isCorrupt(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "XX001" || e.Code == "XX002")
}

// damaged returns an error that wraps store.ErrDamaged, for a cart whose stored data cannot be read.
func damaged(id rules.ID, format string, args ...any) error {
	return fmt.Errorf("%w: %v: %w", store.ErrDamaged, id, fmt.Errorf(format, args...))
}
