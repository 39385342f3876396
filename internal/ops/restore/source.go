package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"cartd/cart/postgres"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/internal/base/pg"
)

// CheckSource returns an error if from is an invalid or unsupported URL, or is the target itself.
func (t Target) CheckSource(from string) error {
	if !isDatabaseURL(from) {
		if scheme, _, ok := strings.Cut(from, "://"); ok {
			return fmt.Errorf("cannot restore from %s://…: the source must be a file or a URL like postgres://user:password@host:5432/database",
				scheme)
		}
		if t.isOwnLedgerFile(from) {
			return fmt.Errorf("%s is both the source and the target of the restore", from)
		}
		return nil
	}
	if err := pg.CheckURL(from); err != nil {
		return fmt.Errorf("the source is %w", err)
	}
	// The carts can be moved out of a database that keeps the ledger, and the ledger out of one that keeps the carts.
	if !pg.SameLocation(from, t.ledgerURL()) {
		return nil
	}
	if t.LedgerOnly || pg.SameLocation(from, t.DatabaseURL) {
		source, _ := pg.Address(from)
		return fmt.Errorf("%s is both the source and the target of the restore", source)
	}
	return nil
}

func isDatabaseURL(text string) bool {
	return strings.HasPrefix(text, "postgres://") || strings.HasPrefix(text, "postgresql://")
}

// openBackup opens the source as a store, without modifying it. name identifies it in messages.
func openBackup(ctx context.Context, from string, log *slog.Logger) (db openStore, name string, err error) {
	if !isDatabaseURL(from) {
		if isDump(from) {
			return db, "", fmt.Errorf("%s is a pg_dump archive; load it into a database with pg_restore, then restore from that database's URL", from)
		}
		s, err := sqlite.OpenBackup(ctx, from)
		if err != nil {
			return db, "", err
		}
		return openStore{Store: s, local: s}, from, nil
	}
	name, err = pg.Address(from)
	if err != nil {
		return db, "", err
	}
	s, err := postgres.Open(ctx, from, postgres.Options{ReadOnly: true, Logger: log.With("source", name)})
	if err != nil {
		return db, "", fmt.Errorf("open the source: %w", err)
	}
	return openStore{Store: s, database: s}, name, nil
}

// unloadJournal frees the memory of a backup's journal, by writing its changes to the temporary copy. If that has no space,
// the changes just stay in memory.
func (s openStore) unloadJournal(ctx context.Context) error {
	if s.local == nil {
		return nil
	}

	err := s.local.LimitBacklog(ctx, 0)
	if errors.Is(err, store.ErrUnavailable) {
		return nil
	}
	return err
}

// isDump reports whether a file starts like a custom-format archive of pg_dump.
func isDump(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false // the caller gets the error when it opens the file
	}
	defer f.Close() //nolint:errcheck // read-only file
	const mark = "PGDMP"
	start := make([]byte, len(mark))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == mark
}
