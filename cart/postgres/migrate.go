package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/lock"

	"cartd/migrations"
)

// How long a process waits for another one that migrates: 240 attempts. The lease is what remains
// of the lock of a process that died.
const (
	lockEvery    = 250 * time.Millisecond
	lockAttempts = 240
	lockLease    = 10 * time.Second
)

// Migration tells what Migrate did.
type Migration struct {
	From, To int64 // versions of the schema
}

// Migrate brings the schema of a database up to date. One process does so at a time, others wait
// for it. Errors wrap ErrNewerSchema where the schema is newer than this program.
func Migrate(ctx context.Context, url string, opts Options) (Migration, error) {
	config, err := parseURL(url)
	if err != nil {
		return Migration{}, fmt.Errorf("postgres: %w", err)
	}
	opts = opts.withDefaults()
	warnOfExposure(&config.ConnConfig.Config, opts.Logger)
	m, err := migrate(ctx, config, opts)
	if err == nil && !opts.ReadOnly {
		err = migrateLabels(ctx, config, opts)
	}
	if err != nil {
		return m, fmt.Errorf("postgres: migrate: %w", err)
	}
	return m, nil
}

func migrate(ctx context.Context, config *pgxpool.Config, opts Options) (m Migration, err error) {
	schema, err := fs.Sub(migrations.Postgres, "postgres")
	if err != nil {
		return m, err
	}
	return migrateSchema(ctx, config, opts, schema, goose.DefaultTablename)
}

// migrateSchema runs on connections of its own: no timeout applies to the statements of a migration, but for one that the
// URL sets. Behind a pooler that is not done.
func migrateSchema(ctx context.Context, config *pgxpool.Config, opts Options, schema fs.FS, versions string) (m Migration, err error) {
	c := config.ConnConfig.Copy()
	s := opts.forMigration(c)
	db := stdlib.OpenDB(*c, stdlib.OptionAfterConnect(func(ctx context.Context, c *pgx.Conn) error {
		_, err := s.begin(ctx, c)
		return err
	}))
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := checkTransactions(ctx, db); err != nil {
		return m, err
	}

	// Not PostgreSQL's advisory locks: CockroachDB takes them and does nothing.
	locker, err := lock.NewPostgresTableLocker(
		lock.WithTableLockTimeout(lockEvery, lockAttempts),
		lock.WithTableLeaseDuration(lockLease),
		lock.WithTableHeartbeatInterval(lockLease/4),
		lock.WithTableLogger(opts.Logger))
	if err != nil {
		return m, err
	}
	p, err := goose.NewProvider(goose.DialectPostgres, db, schema,
		goose.WithDisableGlobalRegistry(true), goose.WithLocker(locker), goose.WithTableName(versions))
	if err != nil {
		return m, err
	}
	if opts.ReadOnly { // else goose would try to make its table
		if err := checkTables(ctx, db, versions); err != nil {
			return m, err
		}
	}
	current, known, err := p.GetVersions(ctx)
	if err != nil {
		return m, fmt.Errorf("read the schema version: %w", err)
	}
	m = Migration{From: current, To: max(current, known)}
	if current > known {
		return m, fmt.Errorf("%w: the schema version is %d, but this release supports only up to %d", ErrNewerSchema, current, known)
	}
	switch {
	case current == known: // no right to change anything is needed
	case opts.ReadOnly:
		err = fmt.Errorf("the schema version is %d, not %d; run cartd migrate to update it", current, known)
	default:
		_, err = p.Up(ctx)
	}
	return m, err
}

// forMigration sets up a connection for statements that may take long, and returns what they run under.
func (o Options) forMigration(c *pgx.ConnConfig) settings {
	c.ConnectTimeout = o.ConnectTimeout
	c.DefaultQueryExecMode = pgx.QueryExecModeExec // prepares nothing by name, which a pooler would give to others
	setDefault(c.RuntimeParams, "application_name", "cartd migrate")
	o.chooseServer(c, false) // a schema that is up to date is only read
	return o.settings(c, 0)
}

// checkTransactions refuses a database without transactions of several statements, as it is behind some poolers.
func checkTransactions(ctx context.Context, db *sql.DB) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return explain(err)
	}
	return tx.Rollback()
}

// checkTables refuses a database without a schema of this program.
func checkTables(ctx context.Context, db *sql.DB, versions string) error {
	var tables int
	err := db.QueryRowContext(ctx, "SELECT count(*) FROM information_schema.tables WHERE table_name = $1", versions).Scan(&tables)
	if err == nil && tables == 0 {
		err = errors.New("no cartd tables found: the database is empty, belongs to another application, or its tables belong to another user")
	}
	return err
}
