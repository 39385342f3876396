package pg

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// NewStandbyPool returns a read-only pool of at most conns connections to one of [Source.Hosts], which may be a standby.
func (s *Source) NewStandbyPool(address string, conns int) (*Pool, error) {
	opts := s.opts
	opts.ReadOnly, opts.onlyServer = true, address

	config := s.configFor(conns)
	config.ConnConfig.ValidateConnect = nil // target_session_attrs is meant for the primary
	return newPool(s, config, opts, forReading, func(context.Context, *pgx.Conn) error { return nil })
}

// beginOnStandby is like begin, and overrides the default isolation level, because a standby rejects every serializable query. A
// pooler would pass that setting on to other clients.
func (p *Pool) beginOnStandby(ctx context.Context, c *pgx.Conn, keepAlives settings) error {
	err := pgx.BeginTxFunc(ctx, c, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(pgx.Tx) error { return p.begin(ctx, c, keepAlives) })
	if err != nil || p.pooled.Load() {
		return err
	}
	_, err = c.Exec(ctx, "SET default_transaction_isolation = 'read committed'")
	return err
}
