package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/cart"
)

// The timers are a row of fragments with an empty id. That needs no migration, and earlier releases neither read nor purge it.
const (
	selectPurgeTimers = "SELECT delta FROM fragments WHERE id = '' AND checksum = 10"
	putPurgeTimers    = `INSERT INTO fragments (id, checksum, delta) VALUES ('', 10, $1)
		ON CONFLICT (id, checksum) DO UPDATE SET delta = excluded.delta`
)

var _ cart.PurgeTimerStore = (*Store)(nil)

// PurgeTimers implements [cart.PurgeTimerStore].
func (s *Store) PurgeTimers(ctx context.Context) (timers []byte, err error) {
	err = s.repeatable(ctx, s.readers, func(ctx context.Context) error {
		if err := s.readers.QueryRow(ctx, selectPurgeTimers).Scan(&timers); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: read the purge timers: %w", err)
	}
	return timers, nil
}

// PutPurgeTimers implements [cart.PurgeTimerStore].
func (s *Store) PutPurgeTimers(ctx context.Context, timers []byte) error {
	err := s.repeatable(ctx, s.writers, func(ctx context.Context) error {
		_, err := s.writers.Exec(ctx, putPurgeTimers, timers)
		return err
	})
	if err != nil {
		return fmt.Errorf("postgres: save the purge timers: %w", err)
	}
	return nil
}
