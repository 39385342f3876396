package variant

import (
	"testing"

	"cartd/internal/testutil/overlay"
)

// crashPoints is added to the packages that run the ledger's transactions. A file names a method of the ledger, and the point in its
// transaction at which the process is killed: after so many statements, or after the commit if there are fewer.
const crashPoints = `
func crashPoint() int {
	plan, _ := crashos.ReadFile(crashos.Getenv("CRASH_PLAN"))
	method, point, _ := crashstrings.Cut(string(plan), " ")
	n, err := crashconv.Atoi(point)
	if err != nil || !crashstrings.Contains(string(crashdebug.Stack()), "(*Ledger)."+method+"(") {
		return -1
	}
	return n
}

func crash(now bool, when string) {
	if now {
		println("crash", when)
		self, _ := crashos.FindProcess(crashos.Getpid())
		self.Kill()
		select {}
	}
}
`

// crashPointKey carries the point to the goroutine that runs a PostgreSQL transaction.
const crashPointKey = `"crash point"`

// Crashing returns a cartd that kills itself inside a ledger transaction, at the point named in the file $CRASH_PLAN.
func Crashing(tb testing.TB) *overlay.Overlay {
	tb.Helper()
	const sqlite, runner, postgres = "cart/checkout/sqlite/connection.go", "cart/checkout/postgres/run.go", "internal/base/pg/db.go"
	o := overlay.New(tb)
	for _, file := range []string{sqlite, runner, postgres} {
		o.InsertAfter(file, "import (", `crashos "os"; crashconv "strconv"; crashstrings "strings"; crashdebug "runtime/debug"`)
		o.InsertAfter(file, "", crashPoints)
	}
	const atEnd = `; defer crash(point >= 0, "after the commit")`
	o.InsertAfter(sqlite, "queries := make([]query, len(t))", "; point := crashPoint()"+atEnd)
	o.InsertAfter(sqlite, "func(tx *sql.Tx) (err error) {", `defer crash(point == len(t), "before the commit")`)
	o.InsertAfter(sqlite, "for i, q := range queries {", `crash(point == i, "before a statement")`)
	o.InsertAfter(runner, "private := t.Clone()", "; ctx = context.WithValue(ctx, "+crashPointKey+", crashPoint())")
	o.InsertBefore(postgres, "err = db.send(", "point, planned := ctx.Value("+crashPointKey+").(int); if !planned { point = -1 }"+atEnd+`
		if 0 <= point && point < b.Len() {
			// The driver ends every batch with a Sync, which a crash would not send. BEGIN keeps it from committing.
			b.QueuedQueries = append([]*pgx.QueuedQuery{{SQL: "BEGIN"}}, b.QueuedQueries[:point]...)
			conn.SendBatch(ctx, &b).Close()
			crash(true, "before a statement")
		};`)
	return o
}
