package postgres

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/postgres"
	"cartd/internal/additions"
	"cartd/internal/base/retry"
)

const (
	// isRestoring is true while a dump is being restored, which would fail on a table or index that already exists. A
	// restore drops this index before the additions, and creates it after them.
	isRestoring = "to_regclass('cartd_ledger_outbox_due') IS NULL"
	ofCheckouts = " FROM pg_class WHERE oid = to_regclass('cartd_ledger_checkouts')"

	// selectGrants yields the statements that give every role the privileges that it has on the table of checkouts.
	selectGrants = `SELECT 'GRANT ' || privilege_type || ' ON ' || $1::TEXT || ' TO ' ||
			CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::REGROLE::TEXT END
		FROM aclexplode((SELECT coalesce(relacl, acldefault('r', relowner))` + ofCheckouts + `))`

	noPaymentsWarning = "cannot create the ledger's tables for payment attempts, so none can start; checkouts are not affected; run cartd migrate as the tables' owner"
	noIndexesWarning  = "cannot index the ledger; listing checkouts by order id or completion time is slower; run cartd migrate as the tables' owner"

	indexEvery = 5 * time.Second // interval between attempts to build missing indexes; doubles after each failure
)

var (
	errNotOwner  = errors.New("this role may not change the ledger's schema")
	errRestoring = errors.New("the index cartd_ledger_outbox_due is missing, so a dump may be being restored")
)

// mayAdd reports whether an addition to the schema is missing and can be made, given SQL conditions for whether it exists
// and whether the role may make it. If it is missing and cannot be made, the error says why.
func mayAdd(ctx context.Context, db *store.Sidecar, exists, permitted string) (bool, error) {
	var found, allowed, restoring bool
	err := db.Transact(ctx, "", func(b *pgx.Batch) {
		b.Queue("SELECT " + exists + ", " + permitted + ", " + isRestoring + ofCheckouts).QueryRow(func(row pgx.Row) error {
			return row.Scan(&found, &allowed, &restoring)
		})
	})
	switch {
	case err != nil || found:
		return false, err
	case !allowed:
		return false, errNotOwner
	case restoring:
		return false, errRestoring
	}
	return true, nil
}

// createPaymentTables creates the tables for payment attempts if they are missing. They are granted in the same
// transaction, because every sale reads them from then on.
func createPaymentTables(ctx context.Context, db *store.Sidecar) error {
	if ok, err := mayAdd(ctx, db, missingTables+" = 0", "has_schema_privilege(relnamespace, 'CREATE')"); !ok {
		return err
	}
	var tables, grants []string
	for _, a := range additions.Ledger.Additions {
		for _, table := range a.Tables {
			tables = append(tables, table.Name)
		}
	}
	err := db.Transact(ctx, "", func(b *pgx.Batch) {
		b.Queue(selectGrants, strings.Join(tables, ", ")).Query(func(rows pgx.Rows) (err error) {
			grants, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		})
	})
	if err != nil && !unsupported(err) {
		return err
	}
	return db.Transact(ctx, pgx.ReadCommitted, func(b *pgx.Batch) {
		b.Queue("SELECT id FROM cartd_ledger FOR NO KEY UPDATE") // IF NOT EXISTS does not wait for a concurrent creation
		b.Queue("SELECT set_config('search_path', relnamespace::REGNAMESPACE::TEXT, TRUE)" + ofCheckouts)
		for _, statement := range append(additions.Ledger.CreateTables(), grants...) {
			b.Queue(statement)
		}
	})
}

// addPaymentTables tries to create the tables for payment attempts, and logs the first failure.
func (w *watched) addPaymentTables(ctx context.Context) {
	err := createPaymentTables(ctx, w.db)
	if err != nil && !w.warnedOfPayments && ctx.Err() == nil {
		w.opts.Logger.Warn(noPaymentsWarning, "error", err)
	}
	w.warnedOfPayments = err != nil
}

// addListIndexes builds the missing indexes for lists. Those of a large ledger take long, and need mayWait.
func addListIndexes(ctx context.Context, db *store.Sidecar, mayWait bool) error {
	for _, index := range sqlledger.ListIndexes() {
		valid := "EXISTS (SELECT 1 FROM pg_index WHERE indexrelid = to_regclass('" + index.Name + "') AND indisvalid)"
		ok, err := mayAdd(ctx, db, valid, "pg_has_role(relowner, 'USAGE')")
		if ok {
			err = db.AddIndex(ctx, "cartd_ledger_checkouts", index.Name, index.Definition, mayWait)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keepIndexed builds the indexes that setUp has left missing, until ctx is done. Failures are common while another
// process builds them, so only the last of a series is logged.
func (w *watched) keepIndexed(ctx context.Context) {
	const longestWait = time.Hour
	for wait := indexEvery; retry.Sleep(ctx, wait); {
		if !w.unindexed.Swap(false) {
			wait = indexEvery
			continue
		}
		switch err := addListIndexes(ctx, w.db, true); {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, errNotOwner) || wait > longestWait:
			w.opts.Logger.Warn(noIndexesWarning, "error", err)
			wait = indexEvery
		default:
			w.unindexed.Store(true)
			wait *= 2
		}
	}
}
