package pg

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"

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

// querier is a pool or a connection.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// CheckServer returns an error that wraps [ErrUnsafe] if the pool's server can lose commits. It logs a warning instead if the
// options accept that.
func (p *Pool) CheckServer(ctx context.Context) error {
	return p.source.opts.checkServer(ctx, p, p.source.log)
}

// checkServer returns an error that wraps ErrUnsafe if the server runs with fsync=off, unless the options allow that. A database
// without that setting is assumed to be durable.
func (o Options) checkServer(ctx context.Context, c querier, log *slog.Logger) error {
	var unsynced bool
	rows, err := c.Query(ctx, "SELECT EXISTS (SELECT 1 FROM pg_settings WHERE name = 'fsync' AND setting = 'off')")
	if err == nil {
		unsynced, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool])
	}
	if err != nil {
		return fmt.Errorf("read the server's settings: %w", err)
	}

	switch {
	case !unsynced || o.ReadOnly: // reading needs no durability
	case o.FsyncElsewhere:
		log.Warn("the database runs with fsync=off; trusting --database-fsync-elsewhere that its storage makes commits durable, which cartd cannot verify")
	default:
		return fmt.Errorf("%w; if its storage makes commits durable anyway, as some managed services do, set --database-fsync-elsewhere",
			ErrUnsafe)
	}
	return nil
}

// checkConnection runs checkServer on a new connection for commits, without logging. The server may have been replaced
// since [Pool.CheckServer] ran.
func (o Options) checkConnection(ctx context.Context, c *pgx.Conn) error {
	return o.checkServer(ctx, c, slog.New(slog.DiscardHandler))
}

// ErrFirstLogin is wrapped by the errors of a [Source] that has never logged in, while a running server
// rejects its login or fails its security checks. Unlike an outage, this most likely means that its settings are wrong.
var ErrFirstLogin = errors.New("postgres: the first login failed")

// firstLoginError marks an error as [ErrFirstLogin] without changing its text.
type firstLoginError struct{ error }

func (e firstLoginError) Unwrap() []error { return []error{e.error, ErrFirstLogin} }

// IsLoginRejected reports whether a running server rejected the connection for this user and database, or failed the
// client's checks. It excludes "too many connections", which is transient.
func IsLoginRejected(err error) bool {
	var e *pgconn.PgError
	byServer := errors.As(err, new(*pgconn.ConnectError)) && errors.As(err, &e) && e.Code != "53300"
	return byServer || isHandshakeRejected(err)
}

// poolerRejections are parts of PgBouncer's messages for a bad login. It uses the same SQLSTATE for outages.
var poolerRejections = []string{
	"authentication failed", "no such user", "no such database", "login rejected", "SSL required", "unsupported startup parameter",
}

// isLoginMisconfigured reports whether a connection attempt failed for a reason that waiting does not fix. A missing
// database does not count, because a server that replaces a lost one has none until its restore has finished.
func isLoginMisconfigured(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !errors.As(err, new(*pgconn.ConnectError)) {
		return isHandshakeRejected(err)
	}
	switch class := e.Code[:min(2, len(e.Code))]; class {
	case "28", // invalid authorization
		"42",       // unknown setting, or no CONNECT privilege
		"22", "0A", // invalid or unsupported value of a setting
		"55": // a setting that sessions may not change, or a database that allows no connections
		return true
	}
	return e.Code == "08P01" && containsAny(e.Message, poolerRejections)
}

// refusedTLS is the driver's message for a server without TLS.
const refusedTLS = "server refused TLS connection"

// failedChecks are parts of the driver's messages for a server that does not offer what the URL requires.
var failedChecks = []string{refusedTLS, "require_auth check failed", "sslcertmode check failed", "channel binding"}

// isHandshakeRejected reports whether a connection attempt ended without an error from PostgreSQL, because one side did
// not accept the other's certificate or security settings.
func isHandshakeRejected(err error) bool {
	attempt, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok || errors.As(err, new(*pgconn.PgError)) {
		return false
	}
	alert, isNetwork := errors.AsType[*net.OpError](err)
	if isNetwork && alert.Op != "remote error" { // some host is down, and it may be the primary
		return false
	}
	// sslmode=verify-ca returns the errors of package x509 directly.
	return isNetwork || errors.As(err, new(*tls.CertificateVerificationError)) ||
		errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.CertificateInvalidError)) ||
		errors.As(err, new(x509.HostnameError)) ||
		containsAny(oneLine{attempt}.Error(), failedChecks) // oneLine omits a TLS attempt that one without TLS followed
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
