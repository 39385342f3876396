package sqlledger_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
)

// racedTables are the tables that a race compares, without their prefix. The table of carts is not among them, because even a
// rejected opening touches it.
var racedTables = []string{
	"attempts", "checkouts", "hold_counters", "holds", "offers", "openings", "outbox", "payments", "processing", "reservations", "sold",
	"turns", "uncleared", "watches",
}

// selectContents yields one row, with the contents of each of racedTables as a column. For a UNION, the server would start
// parallel workers.
var selectContents = func() string {
	var columns []string
	for _, table := range racedTables {
		columns = append(columns, "(SELECT string_agg(r::TEXT, ' ' ORDER BY r::TEXT) FROM cartd_ledger_"+table+" AS r)")
	}
	return "SELECT " + strings.Join(columns, ", ")
}()

// arena is an empty ledger on PostgreSQL in which a test decides how two requests interleave.
type arena struct {
	shop
	gate *pgx.Conn // holds the advisory lock at which a rival waits before its commit
}

// race lets r make its reads. The rival then runs all its statements, but commits only once the write of r waits for one of its
// locks, or r has returned. If r misses a lock, it therefore decides on data that the rival is about to replace.
func (a arena) race(r, rival request) outcome {
	a.Helper()
	gate := int64(a.gate.PgConn().PID()) // also the key of its lock, since other tests may share the server
	contents := &sqlledger.Statement{SQL: selectContents}
	waitAtGate := &sqlledger.Statement{SQL: "SELECT 1 FROM pg_advisory_xact_lock(@key)", Args: sqlledger.Args{"key": gate}}

	var running sync.WaitGroup
	returned, rivalReturned := make(chan struct{}), make(chan struct{})
	startRival := func() {
		a.atGate("SELECT pg_advisory_lock($1)", gate)
		running.Go(func() {
			defer close(rivalReturned)
			_, err := a.intercept(rival, appending(contents, waitAtGate))
			a.Check(err)
		})
		rivalPID := a.awaitBlockedBy(gate, rivalReturned)

		running.Go(func() {
			a.awaitBlockedBy(rivalPID, returned)
			a.atGate("SELECT pg_advisory_unlock($1)", gate)
		})
	}

	result, err := a.intercept(r, before(startRival))
	close(returned)
	running.Wait()

	if len(contents.Rows) == 0 {
		a.Fatal("the rival has not reached its commit")
	}
	return outcome{a, describe(result, err), a.changedSince(contents.Rows)}
}

// overtake is like race, but the rival commits before the write of r begins. It suits a rival that shares no lock with r.
func (a arena) overtake(r, rival request) outcome {
	a.Helper()
	var contents [][]any
	result, err := a.intercept(r, before(func() {
		_, err := rival.run(a.Context(), a.l)
		a.Check(err)
		contents = a.query(nil, selectContents)
	}))

	if contents == nil {
		a.Fatal("the rival has not run")
	}
	return outcome{a, describe(result, err), a.changedSince(contents)}
}

func (a arena) atGate(statement string, key int64) {
	_, err := a.gate.Exec(a.Context(), statement, key)
	a.Check(err)
}

// awaitBlockedBy returns the pid of a session that waits for a lock of the session holder, or 0 once done is closed. The
// ledger's timeout bounds the wait.
func (a arena) awaitBlockedBy(holder int64, done <-chan struct{}) (pid int64) {
	const selectBlocked = "SELECT pid FROM pg_locks WHERE NOT granted AND $1 = ANY(pg_blocking_pids(pid))"
	poll := time.NewTicker(3 * time.Millisecond)
	defer poll.Stop()

	for {
		select {
		case <-done:
			return 0
		case <-poll.C:
		}

		err := a.gate.QueryRow(a.Context(), selectBlocked, holder).Scan(&pid)
		if !errors.Is(err, pgx.ErrNoRows) {
			a.Check(err)
			return pid
		}
	}
}

// changedSince returns the tables that differ from an earlier result of selectContents.
func (a arena) changedSince(contents [][]any) (tables []string) {
	for _, now := range a.query(nil, selectContents) {
		for i, table := range racedTables {
			if now[i] != contents[0][i] {
				tables = append(tables, table)
			}
		}
	}
	slices.Sort(tables)
	return tables
}

// outcome is what a request has done after its rival.
type outcome struct {
	arena   arena
	result  string
	changed []string // the tables that changed after the rival request finished
}

// want checks the request's result, and that it has changed exactly the given tables.
func (o outcome) want(result string, changed ...string) {
	o.arena.Helper()
	o.arena.Equal("result", o.result, result)
	o.arena.Equal("changed tables", o.changed, slices.Sorted(slices.Values(changed)))
}

// rewrite returns the transaction that runs in place of another.
type rewrite func(sqlledger.Transaction) sqlledger.Transaction

// before returns a rewrite that only calls f.
func before(f func()) rewrite {
	return func(t sqlledger.Transaction) sqlledger.Transaction {
		f()
		return t
	}
}

// appending returns a rewrite that adds statements before the commit.
func appending(statements ...*sqlledger.Statement) rewrite {
	return func(t sqlledger.Transaction) sqlledger.Transaction { return slices.Concat(t, statements) }
}

// intercept runs r with its contested write passed through edit.
func (a arena) intercept(r request, edit rewrite) (result string, err error) {
	db := &interceptor{Database: a.l.Database(), skip: r.earlierWrites, edit: edit}
	return r.run(a.Context(), sqlledger.New(db, sqlledger.Options{Webhooks: true}, nil))
}

// interceptor rewrites one transaction that writes, after it has skipped a number of them.
type interceptor struct {
	sqlledger.Database
	skip int
	edit rewrite
}

func (db *interceptor) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	return db.Run(ctx, t)
}

func (db *interceptor) Run(ctx context.Context, t sqlledger.Transaction) error {
	if t.ReadOnly() {
		return db.Database.Run(ctx, t)
	}

	if db.skip == 0 {
		t = db.edit(t)
	}
	db.skip--
	return db.Database.Run(ctx, t)
}
