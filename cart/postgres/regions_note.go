package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// The note on other regions lies beside that of an emptied database, for the same reasons.
const (
	selectRegionsNote = "SELECT delta FROM fragments WHERE id = '' AND checksum = 1"
	putRegionsNote    = `INSERT INTO fragments (id, checksum, delta) VALUES ('', 1, $1)
		ON CONFLICT (id, checksum) DO UPDATE SET delta = excluded.delta WHERE fragments.delta <> excluded.delta`
)

// RegionsNote returns what [Store.PutRegionsNote] was given last by any node, or nil.
func (s *Store) RegionsNote(ctx context.Context) (note []byte, err error) {
	err = s.repeatable(ctx, s.readers, func(ctx context.Context) error {
		if err := s.readers.QueryRow(ctx, selectRegionsNote).Scan(&note); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: read the note on other regions: %w", err)
	}
	return note, nil
}

// PutRegionsNote keeps what the nodes know of other regions, for when all of them have restarted.
func (s *Store) PutRegionsNote(ctx context.Context, note []byte) error {
	err := s.repeatable(ctx, s.writers, func(ctx context.Context) error {
		_, err := s.writers.Exec(ctx, putRegionsNote, note)
		return err
	})
	if err != nil {
		return fmt.Errorf("postgres: write the note on other regions: %w", err)
	}
	return nil
}
