package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

var (
	errNoWrites = errors.New("the server does not accept writes (standby or read-only)")
	// errReadOnly is errNoWrites of a server that is no standby: it has all there is, and can be read.
	errReadOnly = fmt.Errorf("%w", errNoWrites)
)

// refusal says that no server took writes a moment ago.
type readOnlyError struct {
	error
	at time.Time
}

func (r *readOnlyError) Unwrap() error { return r.error }

const (
	readOnlyRetryDelay   = time.Second / 2 // how long a server that takes no writes is left alone
	readOnlyConnLifetime = 5 * time.Second // how long loads use a connection to one, before they look for a better one
)

// readOnlySince is the key of when a connection was made that loads make do with.
const readOnlySince = "cartd: read-only since"

// chooseServer has connections made to the first server of those that the URL leads to that takes writes. Where none
// does, loads make do with one that was made read-only, but not with a standby: it may lag, and a read must
// not go back in time. What the URL asks for goes first, and a store that only reads takes any: then it reports false.
func (o Options) chooseServer(c *pgx.ConnConfig, writes bool) bool {
	if o.ReadOnly || c.ValidateConnect != nil || asksForAny(c) {
		return false
	}
	c.ValidateConnect = func(ctx context.Context, c *pgconn.PgConn) error {
		results, err := c.Exec(ctx, "SELECT pg_is_in_recovery(), current_setting('transaction_read_only')").ReadAll()
		if err != nil {
			return err
		}
		standby, readOnly := string(results[0].Rows[0][0]) == "t", string(results[0].Rows[0][1]) == "on"
		switch {
		case !standby && !readOnly:
			return nil
		case !standby && !writes:
			c.CustomData()[readOnlySince] = time.Now()
			// On a server that is no standby this returns what the driver takes for "unless there is a better one".
			return pgconn.ValidateConnectTargetSessionAttrsPreferStandby(ctx, c)
		}
		// A pooler closes a session that was left within a transaction. Others it keeps, read-only as they began.
		_, _ = c.Exec(ctx, "BEGIN").ReadAll()
		if standby {
			return errNoWrites
		}
		return errReadOnly
	}
	return true
}

// asksForAny reports whether the URL or the environment says that any server will do, as the driver does without a word.
func asksForAny(c *pgx.ConnConfig) bool {
	const name = "target_session_attrs"
	_, query, _ := strings.Cut(c.ConnString(), "?")
	values, _ := url.ParseQuery(query) // the driver has parsed it
	return cmp.Or(values.Get(name), os.Getenv("PGTARGETSESSIONATTRS")) == "any"
}

// stillWanted has loads leave a read-only server for one that takes writes.
func keepConn(_ context.Context, c *pgx.Conn) (bool, error) {
	since, readOnly := c.PgConn().CustomData()[readOnlySince].(time.Time)
	return !readOnly || time.Since(since) < readOnlyConnLifetime, nil
}

// becameReadOnly reports whether a server refused to write that was connected to for that: it was made read-only
// meanwhile, or is a standby after a failover.
func becameReadOnly(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "25006"
}
