package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg"
)

var (
	syntax = dialect.Syntax{
		Parameter: func(position int, value any) string { return fmt.Sprintf("$%d::%s", position, typeOf(value)) },
		In:        "= ANY(%s)",
		From:      "FROM unnest(%s) AS list (value)",
		RowLocks:  true,

		IndexExists: "EXISTS (SELECT 1 FROM pg_index WHERE indexrelid = to_regclass('$1') AND indisvalid)",
		Like:        `lower(encode($1, 'escape') COLLATE "C") LIKE $2`,
		Decimal:     "CAST(encode($1, 'escape') AS BIGINT)",

		// The cast fails, and the server's log shows the text. The aggregate keeps the planner from evaluating it.
		Reject: "SELECT CAST(CASE WHEN count(*) > 0 THEN 'cartd has rejected a request' END AS INT)",
	}
	translations dialect.Cache
)

func typeOf(value any) string {
	switch value.(type) {
	case int64:
		return "BIGINT"
	case bool:
		return "BOOLEAN"
	case time.Time:
		return "TIMESTAMPTZ"
	case string:
		return "TEXT"
	case []byte:
		return "BYTEA"
	case [][]byte:
		return "BYTEA[]"
	}
	panic(fmt.Sprintf("unsupported parameter type %T", value))
}

// PostgreSQL error codes (SQLSTATE).
const (
	divisionByZero   = "22012"
	invalidText      = "22P02"
	uniqueViolation  = "23505"
	permissionDenied = "42501"
	duplicateTable   = "42P07"
	diskFull         = "53100"
	queryCanceled    = "57014"
)

func codeOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

var errOtherServer = errors.New("the database was restarted or replaced")

// server is a sqlledger.Database that is pinned to the ledger and server that a health check found. Its transactions
// fail with errOtherServer if they reach any other.
type server struct {
	db          *pg.DB
	id          string
	incarnation string // changes after a restart or a promotion
	expression  string // SQL expression that yields the incarnation
	started     int64  // of the server process, in Unix microseconds; 0 if failovers are not detected

	missing      dialect.Missing
	secured      bool // see selectSecured
	serializable bool // writes run under SERIALIZABLE; see needsSerializable
}

var _ sqlledger.Database = server{}

func (s server) ID() (string, error) { return s.id, nil }

func (server) Close() error { return nil }

func (s server) Run(ctx context.Context, t sqlledger.Transaction) error {
	return s.run(ctx, t, unconfirmed)
}

// RunConfirmed is the same as Run, because only the health check uses a server directly, and its results reach no client.
func (s server) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	return s.Run(ctx, t)
}

// confirmation says whether a transaction succeeds only if everything that it has read is durable.
type confirmation bool

const unconfirmed, confirmed confirmation = false, true

// transact runs a batch at the isolation level that t needs.
func (s server) transact(ctx context.Context, t sqlledger.Transaction, queue func(*pgx.Batch)) error {
	switch {
	case t.ReadOnly() && len(t) == 1: // one statement has one snapshot at any level
		return s.db.Read(ctx, queue)
	case t.ReadOnly():
		return s.db.Transact(ctx, pgx.RepeatableRead, queue)
	case s.serializable:
		return s.db.Transact(ctx, pgx.Serializable, queue)
	}
	return s.db.Write(ctx, queue)
}

// queueGuard adds a statement that divides by zero on the wrong server. Plain SQL has no other way to abort a transaction
// conditionally. The start time is cheaper to read than the incarnation, and a primary keeps its timeline until it restarts.
//
// If t writes, the same statement makes its commit durable.
func (s server) queueGuard(b *pgx.Batch, t sqlledger.Transaction) {
	condition := "EXISTS (SELECT 1 FROM cartd_ledger WHERE id = $1)"
	args := []any{s.id}
	if s.started != 0 {
		condition += " AND pg_postmaster_start_time() = $2"
		args = append(args, time.UnixMicro(s.started))
	}

	sql := "SELECT 1 / (" + condition + ")::INT AS same_server"
	if !t.ReadOnly() {
		sql += ", " + pg.DurableCommit
	}
	b.Queue(sql, args...)
}

// allowCustomPlans undoes GenericPlans for one transaction.
const allowCustomPlans = "SELECT set_config('plan_cache_mode', 'auto', TRUE) WHERE current_setting('plan_cache_mode', TRUE) IS NOT NULL"

// readsRange reports whether a statement reads a page of a range, so that its best plan depends on its parameters.
func readsRange(s *sqlledger.Statement) bool { return strings.Contains(s.SQL, "LIMIT @") }

func (s server) run(ctx context.Context, t sqlledger.Transaction, confirm confirmation) error {
	if !s.missing.HasPayments() && t.StoresPayments() {
		return checkout.ErrNoPayments
	}
	err := s.transact(ctx, t, func(b *pgx.Batch) {
		s.queueGuard(b, t)
		if slices.ContainsFunc(t, readsRange) {
			b.Queue(allowCustomPlans)
		}
		for _, statement := range t {
			sql, args := translations.Translate(syntax, s.missing, statement.SQL, statement.Args)
			b.Queue(sql, args...).Query(func(rows pgx.Rows) (err error) {
				statement.Rows, err = pgx.CollectRows(rows, pgx.CollectableRow.Values)
				return err
			})
		}
		// Another process may have created the tables and started an attempt since the health check. This guard comes last,
		// because a sale's claims make later attempts wait.
		if s.missing != 0 && !t.ReadOnly() {
			b.Queue("SELECT 1 / count(*) AS same_tables FROM cartd_ledger WHERE "+writingAccess(s.secured).missing+" = $1", int64(s.missing))
		}
		if confirm {
			pg.QueueConfirmation(b, "cartd_ledger")
		}
	})
	switch codeOf(err) {
	case uniqueViolation, invalidText: // see syntax.Reject
		return sqlledger.ErrDuplicate
	case divisionByZero:
		return errOtherServer
	}
	return err
}
