package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// The ledger note is a row of fragments with an id that no cart has, like the other notes.
const (
	selectLedgerNote = "SELECT delta FROM fragments WHERE id = '' AND checksum = 2"
	putLedgerNote    = `INSERT INTO fragments (id, checksum, delta) VALUES ('', 2, $1)
		ON CONFLICT (id, checksum) DO UPDATE SET delta = excluded.delta WHERE fragments.delta <> excluded.delta`
)

// LedgerNote returns the note that any node last passed to [Store.PutLedgerNote], or nil.
func (s *Store) LedgerNote(ctx context.Context) (note []byte, err error) {
	err = s.repeatable(ctx, s.readers, func(ctx context.Context) error {
		if err := s.readers.QueryRow(ctx, selectLedgerNote).Scan(&note); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("postgres: read the ledger note: %w", err)
	}
	return note, nil
}

// PutLedgerNote records which ledger the nodes of this database use.
func (s *Store) PutLedgerNote(ctx context.Context, note []byte) error {
	err := s.repeatable(ctx, s.writers, func(ctx context.Context) error {
		_, err := s.writers.Exec(ctx, putLedgerNote, note)
		return err
	})
	if err != nil {
		return fmt.Errorf("postgres: write the ledger note: %w", err)
	}
	return nil
}
