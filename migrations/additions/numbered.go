package additions

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/database"
	"github.com/pressly/goose/v3/lock"

	"cartd/internal/base/pg"
	"cartd/migrations"
)

// A process that waits for another one's migration tries to get the lock lockAttempts times, lockEvery apart. The lock
// of a process that has died expires after lockLease.
const (
	lockEvery    = 250 * time.Millisecond
	lockAttempts = 240
	lockLease    = 10 * time.Second
)

// ErrNewerSchema means that a later release has migrated the database.
var ErrNewerSchema = errors.New("postgres: the database was migrated by a later release")

// IsMisconfigured reports whether an error of connecting or migrating most likely means wrong settings, so that retrying will not
// help. It does if the server rejects the user, does not have the database, is unsafe, has a newer schema or another
// application's tables, or has cartd's tables in another schema.
func IsMisconfigured(err error) bool {
	if pg.HasCode(err, "28") || pg.HasCode(err, "3D") {
		return true
	}
	return errors.Is(err, pg.ErrUnsafe) || errors.Is(err, ErrNewerSchema) || errors.Is(err, ErrForeignTables) || errors.Is(err, ErrHiddenTables)
}

// Migration is the result of [MigrateNumbered].
type Migration struct {
	From, To int64  // schema versions
	OpenTo   string // the roles of a data API that can still use the tables, separated by commas
}

// MigrateNumbered applies goose migrations, and records them in the table named by versions. It then closes the tables to a
// data API, before the caller writes to them. Only one process migrates at a time, and others wait for it. The error wraps
// [ErrNewerSchema] if a later release has migrated the database.
func MigrateNumbered(ctx context.Context, src *pg.Source, schema fs.FS, versions string) (m Migration, err error) {
	opts := src.Options()
	var release func() bool
	db := src.OpenDBWith(func(c *pgx.ConnConfig) {
		c.DialFunc, release = abortingDialer(ctx, c.DialFunc)

		// goose reads times, which the driver cannot parse in every DateStyle. This mode gets them in binary, and needs no session.
		c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		c.DescriptionCacheCapacity = max(1, c.DescriptionCacheCapacity) // the URL may have turned the cache off
	})
	defer release()
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := checkTransactions(ctx, db); err != nil {
		return m, src.Explain(err)
	}
	if err := checkSchemaExists(ctx, db); err != nil {
		return m, err
	}
	ofCarts := versions == goose.DefaultTablename // the other tables' names start with cartd_, so they cannot collide
	tables := Ledger
	if ofCarts {
		tables = Carts
		if err := checkSchemaIsOurs(ctx, db); err != nil {
			return m, err
		}
	}
	if err := tables.CheckNotHidden(ctx, db); err != nil {
		return m, err
	}

	// Use a lock table, because CockroachDB accepts advisory locks but ignores them.
	locker, err := lock.NewPostgresTableLocker(
		lock.WithTableLockTimeout(lockEvery, lockAttempts),
		lock.WithTableLeaseDuration(lockLease),
		lock.WithTableHeartbeatInterval(lockLease/4),
		// goose would otherwise keep trying to unlock for a minute after ctx is done. The lease expires by itself.
		lock.WithTableRetryPolicy(func(error) bool { return ctx.Err() == nil }),
		lock.WithTableLogger(opts.Logger))
	if err != nil {
		return m, err
	}
	base, err := database.NewStore(database.DialectPostgres, versions)
	if err != nil {
		return m, err
	}
	store := &versionStore{StoreExtender: base.(database.StoreExtender)}
	p, err := goose.NewProvider(goose.DialectCustom, db, schema,
		goose.WithDisableGlobalRegistry(true), goose.WithLocker(locker), goose.WithStore(store))
	if err != nil {
		return m, err
	}
	if opts.ReadOnly { // otherwise goose would try to create its version table
		if err := checkTables(ctx, db, versions); err != nil {
			return m, err
		}
	}
	current, known, err := p.GetVersions(ctx)
	if err == nil && ofCarts && current > maxVersion {
		current, err = ownVersion(ctx, db)
	}
	if err != nil {
		return m, fmt.Errorf("read the schema version: %w", explainPrivilege(err))
	}
	m = Migration{From: current, To: max(current, known)}
	if current > known {
		return m, fmt.Errorf("%w: the schema version is %d, but this release supports only up to %d", ErrNewerSchema, current, known)
	}
	switch {
	case current == known: // up to date, so no DDL privileges are needed
	case opts.ReadOnly:
		err = fmt.Errorf("the schema version is %d, not %d; run cartd migrate to update it", current, known)
	default:
		if versions == migrations.LedgerVersions {
			store.access, err = NewLedgerAccess(ctx, db)
		}
		if err == nil {
			_, err = p.Up(ctx)
		}
	}
	if err != nil || opts.ReadOnly {
		return m, explainPrivilege(err)
	}

	m.OpenTo, err = tables.CloseToDataAPI(ctx, db, opts.Logger)
	return m, err
}

// versionStore is goose's version table. goose inserts a version in the transaction of its migration, so the access to the
// new tables is set there, before any other session can see them.
type versionStore struct {
	database.StoreExtender
	access Access
}

func (s *versionStore) Insert(ctx context.Context, tx database.DBTxConn, req database.InsertRequest) error {
	if err := s.StoreExtender.Insert(ctx, tx, req); err != nil {
		return err
	}
	if req.Version != 1 { // only the first migration creates the base tables
		return nil
	}
	return s.access.Set(ctx, tx)
}

// checkTransactions returns an error if multi-statement transactions are unavailable, as with statement pooling.
func checkTransactions(ctx context.Context, db *sql.DB) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	return tx.Rollback()
}

// checkTables returns an error if the database does not have the migration version table.
func checkTables(ctx context.Context, db *sql.DB, versions string) error {
	var tables int
	err := db.QueryRowContext(ctx, "SELECT count(*) FROM information_schema.tables WHERE table_name = $1", versions).Scan(&tables)
	if err == nil && tables == 0 {
		err = errors.New("no cartd tables found: the database is empty, belongs to another application, or its tables belong to another user")
	}
	return err
}
