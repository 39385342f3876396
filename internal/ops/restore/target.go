package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/internal/base/pg"
)

// Target is the destination of a restore: the database if DatabaseURL is set, and otherwise the data directory.
type Target struct {
	DataDir        string
	IsDefaultDir   bool   // no setting has named DataDir
	DatabaseURL    string // contains a password, so it must never be printed
	FsyncElsewhere bool   // accept a server that runs with fsync=off

	LedgerURL       string // if empty, the ledger is stored with the carts
	LedgerOnly      bool   // ignore the carts of the source
	CustomerKeyFile string // if empty, the data directory's key is used, if any

	CustomerKey *rules.CustomerKey // used instead of CustomerKeyFile, if not nil

	DatabaseURLFile, LedgerURLFile string // the files that the URLs were read from, if any
}

// IsAccidental reports whether a restore would create a store that no setting has named. The usual cause is that
// CARTD_DATABASE_URL was not exported.
func (t Target) IsAccidental() bool {
	return t.IsDefaultDir && t.DatabaseURL == "" && !sqlite.Exists(t.DataDir)
}

// checkNamed returns an error if a database would be restored into an accidental store, because operators delete such a source
// after a successful restore. A backup file is allowed: that is how a node with default settings moves to another machine.
func (t Target) checkNamed(from string, ledgerOnly bool) error {
	usesOnlyLedgerURL := ledgerOnly && t.LedgerURL != ""
	if !isDatabaseURL(from) || usesOnlyLedgerURL || !t.IsAccidental() {
		return nil
	}
	return fmt.Errorf("nothing was restored, because no setting names the target and %s has no store; "+
		"export the nodes' CARTD_DATABASE_URL, or to create a SQLite store, add --data-dir %[1]s", t.DataDir)
}

// openStore is the source or the target of a restore, with the concrete store that it is.
type openStore struct {
	store.Store
	database *postgres.Store // nil on SQLite
	local    *sqlite.Store   // nil on PostgreSQL
}

// open opens the target's store for writing. name identifies it in messages.
func (t Target) open(ctx context.Context, log *slog.Logger) (db openStore, name string, err error) {
	if t.DatabaseURL == "" {
		s, err := sqlite.Open(ctx, t.DataDir, sqlite.Options{Logger: log, JournalBytes: roundAfter})
		if errors.Is(err, sqlite.ErrInUse) {
			err = fmt.Errorf("a node is running; stop it first: %w", err)
		}
		if err != nil {
			return db, "", err
		}
		return openStore{Store: &throttledStore{s}, local: s}, t.DataDir, nil
	}
	s, name, err := t.OpenDatabase(ctx, log)
	if err != nil {
		return db, "", err
	}
	return openStore{Store: s, database: s}, name, nil
}

// OpenDatabase opens the target's database for writing. name is its address without the password.
func (t Target) OpenDatabase(ctx context.Context, log *slog.Logger) (db *postgres.Store, name string, err error) {
	name, err = pg.Address(t.DatabaseURL)
	if err != nil {
		return nil, "", err
	}
	// Replicated keeps carts without their first changes from being logged as damaged. The restore is about to supply
	// these.
	db, err = postgres.Open(ctx, t.DatabaseURL, postgres.Options{
		Logger: log, URLFile: t.DatabaseURLFile, FsyncElsewhere: t.FsyncElsewhere, Replicated: true,
	})
	if err != nil {
		return nil, "", err
	}
	db.EnableLogIfRead() // running nodes and remote regions must notice the restored carts
	return db, name, nil
}

// A change stays in memory until it is in a snapshot, at up to ten times its size in the journal.
const (
	roundAfter = 4 << 20        // the journal size at which a snapshot round starts
	maxBacklog = 2 * roundAfter // leaves room for the commits during a round
)

// throttledStore is a SQLite store whose commits wait for the snapshots, which bounds its memory.
type throttledStore struct{ *sqlite.Store }

func (s *throttledStore) Commit(ctx context.Context, changes []store.Change) error {
	if err := s.LimitBacklog(ctx, maxBacklog); err != nil {
		return err
	}
	return s.Store.Commit(ctx, changes)
}
