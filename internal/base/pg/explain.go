package pg

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// explain adds a remedy to errors that a missing password or an unsupported pooler configuration causes. It also formats
// the connection errors of multiple servers as one line.
func explain(err error) error {
	attempt, connecting := errors.AsType[*pgconn.ConnectError](err)
	if connecting {
		err = oneLine{err}
	}
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	if connecting && e.Code == "28P01" && attempt.Config.Password == "" {
		return fmt.Errorf("%w: found no password in the URL, PGPASSWORD or a readable password file", err)
	}
	if strings.Contains(e.Message, "statement pooling") {
		return fmt.Errorf("%w: set pool_mode of the connection pooler to transaction or session", err)
	}
	if name, ok := strings.CutPrefix(e.Message, "unsupported startup parameter: "); ok {
		return fmt.Errorf("%w: behind a connection pooler, remove it from the URL and use ALTER ROLE … SET %s instead", err, name)
	}
	return err
}

// OneLine wraps an error whose text has a line for each server, and formats it as one line.
func OneLine(err error) error { return oneLine{err} }

type oneLine struct{ error }

var lineJoiner = strings.NewReplacer(":\n\t", ": ", "\n\t", "; ", "\n", "; ", "ValidateConnect failed: ", "")

// Error joins the driver's lines into one. It omits a refused TLS attempt if the same server was tried again, because
// by default the driver tries each server with TLS and then without.
func (e oneLine) Error() string {
	lines := slices.Compact(strings.Split(e.error.Error(), "\n"))
	var kept []string
	for i, line := range lines {
		server, noTLS := strings.CutSuffix(line, "tls error: server refused TLS connection")
		if !noTLS || !slices.ContainsFunc(lines[i+1:], func(later string) bool { return strings.HasPrefix(later, server) }) {
			kept = append(kept, line)
		}
	}
	return lineJoiner.Replace(strings.Join(kept, "\n"))
}

func (e oneLine) Unwrap() error { return e.error }
