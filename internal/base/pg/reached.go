package pg

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/base/pg/primary"
)

// WasReached reports whether the URL has ever led to the primary, even if that server was full or read-only, or only its
// pooler responded. Until then, the URL may be wrong.
func (s *Source) WasReached() bool { return s.reached.Load() }

// trackReach configures one connection to set s.reached after its login, unless it is rejected as a standby or another
// primary. Any other failure of that check, such as a wait in a full pooler, is no sign of a wrong address.
func (s *Source) trackReach(c *pgx.ConnConfig) {
	validate := c.ValidateConnect
	c.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) (err error) {
		if validate != nil {
			err = validate(ctx, conn)
		}

		isStandby := errors.Is(err, ErrNoWrites) && !errors.Is(err, ErrReadOnly)
		wrongServer := isStandby || errors.Is(err, pgconn.ErrStandbyConnection) || errors.Is(err, primary.ErrNotChosen)
		if !wrongServer {
			s.reached.Store(true)
		}
		return err
	}
}
