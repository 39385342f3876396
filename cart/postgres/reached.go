package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// WasReached reports whether the URL has ever led to a server that the store could use, even if that server or its pooler
// was full. Until then, the URL may be wrong.
func (s *Store) WasReached() bool { return s.source.reached.Load() }

// WasReached is like [Store.WasReached].
func (s *Sidecar) WasReached() bool { return s.source.reached.Load() }

// trackReach configures one connection to set s.reached after its login, unless the server has the wrong role.
func (s *source) trackReach(c *pgx.ConnConfig) {
	validate := c.ValidateConnect
	c.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) (err error) {
		if validate != nil {
			err = validate(ctx, conn)
		}

		// A pooler without free sessions accepts the login, and then queues the first statement.
		if err == nil || isClientTimeout(err) {
			s.reached.Store(true)
		}
		return err
	}
}
