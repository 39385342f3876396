package sqlledger_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/purchasetest"
)

// TestEachStatementOfAPurchaseFails is the sweep for PostgreSQL. Package sqlite has the one for SQLite.
func TestEachStatementOfAPurchaseFails(t *testing.T) {
	t.Parallel()
	const diskFull, serializationFailure = "53100", "40001"
	url := pgtest.New(t)
	injector := pgtest.NewInjector(t, url)

	fault := func(name string, f pgtest.Fault) purchasetest.Fault {
		losesResponse := f.Disconnect && f.Late
		return purchasetest.Fault{Name: name, OnlyCommits: losesResponse, During: batchFault{f, t, injector}.during}
	}
	faults := []purchasetest.Fault{
		fault("an error", pgtest.Fault{Code: diskFull, Late: true}),
		fault("a conflict, which the ledger retries", pgtest.Fault{Code: serializationFailure, Late: true}),
		fault("a lost connection", pgtest.Fault{Disconnect: true}),
		fault("a lost response", pgtest.Fault{Disconnect: true, Late: true}),
	}

	purchasetest.Sweep{Ledger: openTraced(t, injector.URL, 0).l, Observer: openTraced(t, url, 0).l, Faults: faults}.Run(t)
}

// batchFault fails one statement of a transaction. The ledger sends a transaction as one batch, which an injector can fail only
// as a whole. The injector therefore fails the commit, and any other statement is replaced with one that fails.
type batchFault struct {
	pgtest.Fault
	t        *testing.T
	injector *pgtest.Injector
}

func (f batchFault) during(ctx context.Context, run func(context.Context), fails func(sql string) bool) {
	var doomed atomic.Pointer[string] // the SQL of the batch whose commit must fail

	ctx = onBatch(ctx, func(b *pgx.Batch) {
		var statements []string
		for i, q := range b.QueuedQueries {
			statements = append(statements, q.SQL)
			if q.SQL != purchasetest.Commit && fails(q.SQL) {
				b.QueuedQueries[i] = &pgx.QueuedQuery{SQL: f.failingSQL()}
				return
			}
		}
		if fails(purchasetest.Commit) {
			doomed.Store(new(strings.Join(statements, "; ")))
		}
	})

	f.injector.During(func() { run(ctx) }, func(sql string) pgtest.Fault {
		if batch := doomed.Load(); batch == nil || *batch != sql {
			return pgtest.Fault{}
		}
		doomed.Store(nil)
		return f.Fault
	})
	if doomed.Load() != nil {
		f.t.Error("the injector has not seen the batch whose commit must fail")
	}
}

func (f batchFault) failingSQL() string {
	if f.Disconnect {
		return "SELECT pg_terminate_backend(pg_backend_pid())"
	}
	return "DO $$ BEGIN RAISE 'injected fault' USING ERRCODE = '" + f.Code + "'; END $$"
}
