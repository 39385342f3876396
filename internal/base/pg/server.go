package pg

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
	// ErrNoWrites means that the URL leads only to standbys or read-only servers.
	ErrNoWrites = errors.New("the server does not accept writes (standby or read-only)")
	// ErrReadOnly is ErrNoWrites from a read-only primary. Unlike a standby, that server has all data and can serve
	// reads.
	ErrReadOnly = fmt.Errorf("%w", ErrNoWrites)
)

// readOnlyError records when a connection attempt last found no writable server.
type readOnlyError struct {
	error
	at time.Time
}

func (r *readOnlyError) Unwrap() error { return r.error }

const (
	// ReadOnlyRetryDelay is the time before the next attempt to connect to a read-only server for writing.
	ReadOnlyRetryDelay = time.Second / 2
	// readOnlyConnLifetime is how long readers use a read-only server before they look for a writable one.
	readOnlyConnLifetime = 5 * time.Second
)

// readOnlySince is the CustomData key for the time at which a reader connected to a read-only server.
const readOnlySince = "cartd: read-only since"

// purpose says whether a connection needs a server that accepts writes.
type purpose uint8

const (
	forReading purpose = iota
	forWriting
)

// chooseServer configures c to connect to a server that accepts writes. If there is none, readers fall back to
// a read-only primary. They never use a standby, because it may lag; see [Source.NewStandbyPool]. steer decides among
// several primaries.
//
// It leaves c unchanged and returns false if the options are read-only or target_session_attrs is set.
func (o Options) chooseServer(c *pgx.ConnConfig, use purpose) bool {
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
		case !standby && use == forReading:
			c.CustomData()[readOnlySince] = time.Now()
			// On a primary, this returns the error that makes the driver use the server only if it finds no better one.
			return pgconn.ValidateConnectTargetSessionAttrsPreferStandby(ctx, c)
		}
		// A pooler closes a session that is left inside a transaction. It would otherwise reuse this session, which
		// stays read-only.
		_, _ = c.Exec(ctx, "BEGIN").ReadAll()
		if standby {
			return ErrNoWrites
		}
		return ErrReadOnly
	}
	return true
}

// asksForAny reports whether the URL or the environment explicitly sets target_session_attrs=any. The parsed
// configuration does not show this, because it is the driver's default.
func asksForAny(c *pgx.ConnConfig) bool {
	const name = "target_session_attrs"
	_, query, _ := strings.Cut(c.ConnString(), "?")
	values, _ := url.ParseQuery(query) // the driver has already parsed it
	return cmp.Or(values.Get(name), os.Getenv("PGTARGETSESSIONATTRS")) == "any"
}

// keepConn reports whether a pooled connection may be reused. Connections to a read-only server expire, so that readers
// move to a writable one.
func (s *Source) keepConn(_ context.Context, c *pgx.Conn) (bool, error) {
	if s.chooser.Abandoned(c.PgConn()) {
		return false, nil
	}
	since, readOnly := c.PgConn().CustomData()[readOnlySince].(time.Time)
	return !readOnly || time.Since(since) < readOnlyConnLifetime, nil
}

// BecameReadOnly reports whether a server rejected a write on a connection that was opened as writable. The server has
// since been made read-only, or has become a standby in a failover.
func BecameReadOnly(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && e.Code == "25006"
}
