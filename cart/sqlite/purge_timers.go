package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// The table is created on first use and not by a migration, because earlier releases reject an unknown schema version.
const (
	createPurgeTimers = "CREATE TABLE IF NOT EXISTS purge_timers (id INTEGER PRIMARY KEY CHECK (id = 1), timers BLOB NOT NULL)"
	putPurgeTimers    = "INSERT OR REPLACE INTO purge_timers (id, timers) VALUES (1, ?)"
)

// PurgeTimers implements [store.PurgeTimerStore].
func (s *Store) PurgeTimers(ctx context.Context) (timers []byte, err error) {
	err = s.readers.QueryRowContext(ctx, "SELECT 1 FROM sqlite_schema WHERE name = 'purge_timers'").Scan(new(int))
	if err == nil {
		err = s.readers.QueryRowContext(ctx, "SELECT timers FROM purge_timers").Scan(&timers)
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return nil, fmt.Errorf("sqlite: read the purge timers: %w", err)
	}
	return timers, nil
}

// PutPurgeTimers implements [store.PurgeTimerStore]. It waits for a running snapshot round.
func (s *Store) PutPurgeTimers(ctx context.Context, timers []byte) error {
	ctx = context.WithoutCancel(ctx) // an interrupted write would count as a failure of the store
	return s.whileOpen(func() error {
		return s.transactLocked("saving the purge timers", func() error {
			_, err := s.writer.conn.ExecContext(ctx, createPurgeTimers)
			if err == nil {
				_, err = s.writer.conn.ExecContext(ctx, putPurgeTimers, timers)
			}
			return err
		}, func() {})
	})
}
