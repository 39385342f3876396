package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
)

// Target is the store that carts go to: the database if there is one, or else the data directory.
type Target struct {
	DataDir        string
	DatabaseURL    string // holds a password: never to be shown
	FsyncElsewhere bool   // a server that runs with fsync=off is taken

	LedgerURL       string // empty: the ledger is where the carts are
	LedgerOnly      bool   // ignore the carts of the source
	CustomerKeyFile string // empty: that of the data directory, or none
}

// open opens a store to write to.
func (t Target) open(ctx context.Context, log *slog.Logger) (store cart.Store, name string, err error) {
	if t.DatabaseURL == "" {
		s, err := sqlite.Open(ctx, t.DataDir, sqlite.Options{Logger: log})
		if errors.Is(err, sqlite.ErrInUse) {
			err = fmt.Errorf("a node is running; stop it first: %w", err)
		}
		if err != nil {
			return nil, "", err
		}
		return &throttledStore{s}, t.DataDir, nil
	}
	s, name, err := t.OpenDatabase(ctx, log)
	if err != nil {
		return nil, "", err
	}
	return s, name, nil
}

// OpenDatabase opens the database to write to. Its name has no password.
func (t Target) OpenDatabase(ctx context.Context, log *slog.Logger) (db *postgres.Store, name string, err error) {
	if name, err = postgres.Address(t.DatabaseURL); err != nil {
		return nil, "", err
	}
	// What lacks its beginning there is about to get it.
	db, err = postgres.Open(ctx, t.DatabaseURL, postgres.Options{Logger: log, FsyncElsewhere: t.FsyncElsewhere, Replicated: true})
	return db, name, err
}

// paced is a file whose commits wait for snapshots that are far behind: what has none is in memory.
type throttledStore struct{ *sqlite.Store }

func (p *throttledStore) Commit(ctx context.Context, changes []cart.Change) error {
	ticker := time.NewTicker(journalTick)
	defer ticker.Stop()
	for p.Stats().JournalBytes > maxJournal {
		select {
		case <-ticker.C:
		case <-p.Failed():
			return p.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return p.Store.Commit(ctx, changes)
}

const (
	maxJournal  = 64 << 20 // bytes
	journalTick = 10 * time.Millisecond
)
