package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// ErrFirstLogin is wrapped by the errors of a [Store] or [Sidecar] that has never logged in, while a running server
// rejects its login or fails its security checks. Unlike an outage, this most likely means that its settings are wrong.
var ErrFirstLogin = errors.New("postgres: the first login failed")

// firstLoginError marks an error as [ErrFirstLogin] without changing its text.
type firstLoginError struct{ error }

func (e firstLoginError) Unwrap() []error { return []error{e.error, ErrFirstLogin} }

// isLoginRejected reports whether a running server rejected the connection for this user and database, or failed the
// client's checks. It excludes "too many connections", which is transient.
func isLoginRejected(err error) bool {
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

// failedChecks are parts of the driver's messages for a server that does not offer what the URL requires.
var failedChecks = []string{"server refused TLS connection", "require_auth check failed", "sslcertmode check failed", "channel binding"}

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
		containsAny(oneLine{attempt}.Error(), failedChecks) // oneLine omits a TLS attempt that one without TLS followed
}

func containsAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
