package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// noteKey identifies a note: a small value that all nodes of a database share. A note is a row of the fragments table with an
// empty id, which no cart has, and with the key in the checksum column. It therefore needs no migration and no privileges
// beyond those for commits, and loads and purges ignore it.
type noteKey int

// These keys are stored, so they must never change.
const (
	emptiedNote     noteKey = 0 // read by selectSurvey, in the same snapshot as the cart rows
	regionsNote     noteKey = 1
	ledgerNote      noteKey = 2
	purgeTimersNote noteKey = 10
	leaseNote       noteKey = 11
	customerKeyNote noteKey = 12
	logNote         noteKey = 13 // the header of the change log
)

// noteCondition is the SQL condition under which writeNote replaces an existing note.
type noteCondition string

const (
	replaceAlways      noteCondition = ""
	replaceIfDifferent noteCondition = " WHERE fragments.delta <> excluded.delta"
	replaceIfExpected  noteCondition = " WHERE fragments.delta = $2" // compare-and-set; takes the expected value as an argument
)

// readNote returns the note with the given key, or nil if there is none.
func (s *Store) readNote(ctx context.Context, key noteKey) (note []byte, err error) {
	statement := fmt.Sprintf("SELECT delta FROM fragments WHERE id = '' AND checksum = %d", key)
	err = s.runIdempotent(ctx, s.readers, func(ctx context.Context) error {
		if err := s.readers.QueryRow(ctx, statement).Scan(&note); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return nil
	})
	return note, err
}

// writeNote inserts a note, or replaces the existing one if condition holds. args are the condition's arguments.
func (s *Store) writeNote(ctx context.Context, key noteKey, note []byte, condition noteCondition, args ...any) error {
	statement := fmt.Sprintf(`INSERT INTO fragments (id, checksum, delta) VALUES ('', %d, $1)
		ON CONFLICT (id, checksum) DO UPDATE SET delta = excluded.delta%s`, key, condition)
	_, err := s.execute(ctx, statement, append([]any{note}, args...)...)
	return err
}

// swapNote replaces a note if it equals old, or inserts it if old is nil and there is none. condition is further SQL that
// must hold. After a broken connection, swapNote may report false although it has written the note.
func (s *Store) swapNote(ctx context.Context, key noteKey, old, next []byte, condition string) (swapped bool, err error) {
	statement, args := "UPDATE fragments SET delta = $1 WHERE id = '' AND checksum = %d AND delta = $2 AND %s", []any{next, old}
	if old == nil {
		// Naming the key makes this fail while a dump is being restored, where a second copy of the note would break the key.
		statement = "INSERT INTO fragments (id, checksum, delta) SELECT ''::BYTEA, %d, $1::BYTEA WHERE %s ON CONFLICT (id, checksum) DO NOTHING"
		args = args[:1]
	}

	rows, err := s.execute(ctx, fmt.Sprintf(statement, key, condition), args...)
	return err == nil && rows == 1, err
}

// CustomerKey returns the customer key that standalone nodes keep in the database, in the format of a key file, or nil.
func (s *Store) CustomerKey(ctx context.Context) (text []byte, err error) {
	text, err = s.readNote(ctx, customerKeyNote)
	if err != nil {
		return nil, fmt.Errorf("postgres: read the customer key: %w", err)
	}
	return text, nil
}

// SwapCustomerKey stores a customer key if [Store.CustomerKey] still returns old, and reports whether it did.
func (s *Store) SwapCustomerKey(ctx context.Context, old, next []byte) (swapped bool, err error) {
	swapped, err = s.swapNote(ctx, customerKeyNote, old, next, "TRUE")
	if err != nil {
		return false, fmt.Errorf("postgres: save the customer key: %w", err)
	}
	return swapped, nil
}

// RegionsNote returns the note that any node last passed to [Store.PutRegionsNote], or nil.
func (s *Store) RegionsNote(ctx context.Context) (note []byte, err error) {
	note, err = s.readNote(ctx, regionsNote)
	if err != nil {
		return nil, fmt.Errorf("postgres: read the regions note: %w", err)
	}
	return note, nil
}

// PutRegionsNote saves the last known state of remote regions, so that it survives a restart of all nodes.
func (s *Store) PutRegionsNote(ctx context.Context, note []byte) error {
	if err := s.writeNote(ctx, regionsNote, note, replaceIfDifferent); err != nil {
		return fmt.Errorf("postgres: write the regions note: %w", err)
	}
	return nil
}

// SwapRegionsNote is like [Store.PutRegionsNote], but does nothing unless [Store.RegionsNote] still returns old.
func (s *Store) SwapRegionsNote(ctx context.Context, old, next []byte) (swapped bool, err error) {
	swapped, err = s.swapNote(ctx, regionsNote, old, next, "TRUE")
	if err != nil {
		return false, fmt.Errorf("postgres: write the regions note: %w", err)
	}
	return swapped, nil
}

// LedgerNote returns the note that any node last passed to [Store.PutLedgerNote], or nil.
func (s *Store) LedgerNote(ctx context.Context) (note []byte, err error) {
	note, err = s.readNote(ctx, ledgerNote)
	if err != nil {
		return nil, fmt.Errorf("postgres: read the ledger note: %w", err)
	}
	return note, nil
}

// PutLedgerNote records which ledger the nodes of this database use.
func (s *Store) PutLedgerNote(ctx context.Context, note []byte) error {
	if err := s.writeNote(ctx, ledgerNote, note, replaceIfDifferent); err != nil {
		return fmt.Errorf("postgres: write the ledger note: %w", err)
	}
	return nil
}

// PurgeTimers implements [store.Purger].
func (s *Store) PurgeTimers(ctx context.Context) (timers []byte, err error) {
	timers, err = s.readNote(ctx, purgeTimersNote)
	if err != nil {
		return nil, fmt.Errorf("postgres: read the purge timers: %w", err)
	}
	return timers, nil
}

// PutPurgeTimers implements [store.Purger].
func (s *Store) PutPurgeTimers(ctx context.Context, timers []byte) error {
	if err := s.writeNote(ctx, purgeTimersNote, timers, replaceAlways); err != nil {
		return fmt.Errorf("postgres: save the purge timers: %w", err)
	}
	return nil
}
