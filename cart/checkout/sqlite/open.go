package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/pressly/goose/v3"

	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
	"cartd/migrations"
	"cartd/migrations/additions"
)

// FileName is the name of the ledger file in a data directory.
const FileName = "ledger.db"

// Open opens the ledger in a data directory, creating it if necessary. The error wraps ErrNewerSchema of package
// cart/sqlite if a newer release has migrated the ledger. On a full disk, Open returns a ledger that starts working
// once space is available. The caller must close the ledger.
func Open(ctx context.Context, dir string, opts sqlledger.Options) (*sqlledger.Ledger, error) {
	d, err := openFile(ctx, filepath.Join(dir, FileName))
	if err != nil {
		return nil, err
	}
	log := cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	// SQLite has one writer at a time, so large tables are indexed before the node sells, and never by a command beside it.
	if err := d.extend(ctx, additions.Full).Err(); err != nil {
		log.Warn("cannot index the ledger; lists of checkouts and webhooks may be slower until the next start", "error", err)
	}
	var running context.Context
	running, d.stop = context.WithCancel(context.Background())
	d.running.Go(func() { d.keepScrubbed(running, log) })
	return sqlledger.New(d, opts, nil), nil
}

// OpenExisting is like [Open], for a command that runs alongside a node. It leaves scrubbing to the node. The error
// wraps sqlledger.ErrNone if the directory has no ledger.
func OpenExisting(ctx context.Context, dir string) (*sqlledger.Ledger, error) {
	file, err := existingFile(dir)
	if err != nil {
		return nil, err
	}
	d, err := openFile(ctx, file)
	if err != nil {
		return nil, err
	}
	return sqlledger.New(d, sqlledger.Options{}, nil), nil
}

func existingFile(dir string) (string, error) {
	file := filepath.Join(dir, FileName)
	_, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w in %s", sqlledger.ErrNone, dir)
	}
	return file, err
}

func openFile(ctx context.Context, file string) (*database, error) {
	db, err := store.OpenSidecar(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	d := newDatabase(db)
	reports, err := store.OpenSidecarCopy(file, true) // connects on first use
	if err == nil {
		d.reports = newConnection(reports)
		err = d.setUp(ctx)
	}
	diskFull := isDiskError(err) || cannotCreateFiles(err, filepath.Dir(file))
	if err != nil && !diskFull {
		return nil, fmt.Errorf("%s: %w", file, errors.Join(err, d.Close()))
	}
	return d, nil
}

// setUp migrates the schema and reads the ledger id. It does nothing once it has succeeded.
func (d *database) setUp(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.id != "" {
		return nil
	}
	d.err = migrate(ctx, d.db.Sidecar)
	if d.err == nil && !d.backup {
		d.err = d.extend(ctx, additions.Quick).Essential
	}
	if d.err == nil {
		d.err = d.db.QueryRowContext(ctx, "SELECT id FROM cartd_ledger").Scan(&d.id)
	}
	return d.err
}

// extend makes the missing additions to the schema.
func (d *database) extend(ctx context.Context, mode additions.Mode) additions.Result {
	return additions.Ledger.Apply(ctx, d.db.DB, additions.SQLite, mode)
}

func migrate(ctx context.Context, db store.Sidecar) error {
	p, err := migrator(db)
	if err != nil {
		return err
	}
	current, known, err := p.GetVersions(ctx)
	switch {
	case err != nil:
	case current > known:
		err = fmt.Errorf("%w: the ledger schema has version %d, but this release supports only up to %d", store.ErrNewerSchema, current, known)
	case current < known:
		_, err = p.Up(ctx)
	}
	return err
}

func migrator(db store.Sidecar) (*goose.Provider, error) {
	schema, err := fs.Sub(migrations.Ledger, "ledger/sqlite")
	if err != nil {
		return nil, err
	}
	return goose.NewProvider(goose.DialectSQLite3, db.DB, schema,
		goose.WithDisableGlobalRegistry(true), goose.WithTableName(migrations.LedgerVersions))
}
