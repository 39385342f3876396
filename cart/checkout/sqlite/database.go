package sqlite

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
	"cartd/internal/base/fileutil"
)

var (
	// syntax passes a list as one JSON parameter, because SQLite limits the number of parameters.
	syntax = dialect.Syntax{
		Parameter: func(position int, _ any) string { return "?" + strconv.Itoa(position) },
		In:        "IN (SELECT unhex(value) FROM json_each(%s))",
		From:      "FROM (SELECT unhex(value) AS value FROM json_each(%s))",

		IndexExists: "EXISTS (SELECT 1 FROM sqlite_schema WHERE name = '$1')",
		Like:        "CAST($1 AS TEXT) LIKE $2",
		Decimal:     "CAST($1 AS BIGINT)",

		// SQLite can raise an error only in a trigger. The rows are rolled back before they reach the disk.
		Reject: "INSERT INTO cartd_ledger_offers (id, goods) SELECT x'', x'' FROM (VALUES (1), (2))",
	}
	translations dialect.Cache

	// missingTables is an SQL expression that yields the ledger's dialect.Missing.
	missingTables = dialect.MissingSQL(func(table string) string {
		return "NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = '" + table + "')"
	})
)

func jsonList(list [][]byte) string {
	items := make([]string, len(list))
	for i, item := range list {
		items[i] = `"` + hex.EncodeToString(item) + `"`
	}
	return "[" + strings.Join(items, ",") + "]"
}

// database implements sqlledger.Database on a SQLite file.
type database struct {
	db      *connection
	reports *connection // a separate read-only connection, so that lists do not delay sales; nil for a backup
	backup  bool        // the file is read-only
	stop    context.CancelFunc
	running sync.WaitGroup

	mu  sync.Mutex
	id  string
	err error // error of the last setup attempt, or nil
}

var _ sqlledger.Database = (*database)(nil)

func newDatabase(db store.Sidecar) *database {
	return &database{db: newConnection(db), stop: func() {}}
}

func (d *database) ID() (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id, d.err
}

func (d *database) Close() error {
	d.stop()
	d.running.Wait()
	var err error
	if d.reports != nil {
		err = d.reports.Close() // close it first, because only a writable connection removes the write-ahead log
	}
	return errors.Join(err, d.db.Close())
}

func (d *database) Run(ctx context.Context, t sqlledger.Transaction) (err error) {
	if err := d.setUp(ctx); err != nil {
		return fmt.Errorf("ledger: %w", err)
	}
	c := d.db
	isReport := checkout.PriorityOf(ctx) == checkout.PriorityReport && t.ReadOnly()
	if d.reports != nil && isReport {
		c = d.reports
	}
	err = c.run(ctx, t)
	if code := codeOf(err); code == sqlite3.SQLITE_CONSTRAINT_PRIMARYKEY || code == sqlite3.SQLITE_CONSTRAINT_UNIQUE {
		err = sqlledger.ErrDuplicate
	}
	if err != nil {
		return fmt.Errorf("ledger: %w", cmp.Or(ctx.Err(), err))
	}
	return nil
}

// RunConfirmed is the same as Run, because SQLite makes a commit durable before it becomes visible.
func (d *database) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	return d.Run(ctx, t)
}

func isDiskError(err error) bool {
	primary := codeOf(err) & 0xff
	return primary == sqlite3.SQLITE_FULL || primary == sqlite3.SQLITE_IOERR
}

// cannotCreateFiles reports whether err means that the disk of dir has no room for the write-ahead log, as on a full XFS or
// without free inodes. SQLite returns the same code for wrong permissions.
func cannotCreateFiles(err error, dir string) bool {
	return codeOf(err)&0xff == sqlite3.SQLITE_CANTOPEN && fileutil.CheckSpace(dir) != nil
}

// codeOf returns the extended result code of a SQLite error, or 0 for any other error.
func codeOf(err error) int {
	if e, ok := errors.AsType[*sqlite.Error](err); ok {
		return e.Code()
	}
	return 0
}
