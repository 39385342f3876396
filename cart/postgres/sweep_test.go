package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// The SQLSTATEs of the classes of error that a commit tells apart.
const (
	diskFull             = "53100"
	checkViolation       = "23514"
	queryCanceled        = "57014"
	lockNotAvailable     = "55P03"
	serializationFailure = "40001"
)

// failure says how a statement fails, and what follows.
type failure struct {
	pgtest.Fault
	lasting bool // all later statements of the workload fail too
	crash   bool // a new store makes the retry, instead of the one that saw the fault
}

func allFailures() (all []failure) {
	for _, fault := range []pgtest.Fault{
		{Code: diskFull},
		{Code: diskFull, Late: true},
		{Code: checkViolation},
		{Code: queryCanceled},
		{Code: serializationFailure, Late: true},
		{Disconnect: true},
		{Disconnect: true, Late: true},
	} {
		all = append(all, failure{Fault: fault}, failure{Fault: fault, lasting: true}, failure{Fault: fault, lasting: true, crash: true})
	}
	return all
}

// TestEachStatementFails runs each workload with a fault in its first statement, then in its second, and so on.
func TestEachStatementFails(t *testing.T) {
	t.Parallel()
	stride := testutil.InDefaultTier(73, testutil.Size[uint64](11, 1))
	sweepAll(t, newSweep(t, pgtest.New(t)), stride)
}

// Behind a pooler, each statement is part of a batch. With a synchronous standby, a commit also locks unchanged rows.
func TestEachStatementFailsBehindAPoolerWithSynchronousCommits(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "synchronous_standby_names=*", "synchronous_commit=local") // so that no standby is needed
	s := newSweep(t, server.Bouncer(t, "pool_mode=transaction").URL("postgres"))

	sweepAll(t, s, testutil.Size[uint64](73, 5))
	wantStatements(t, s.run(t, repeatSavedChanges, 0, failure{}), lockUnchanged)
}

// sweepAll gives every statement a late error, which is the easiest to overlook. It tries one in stride of the other pairs of a
// statement and a failure. A stride that is coprime to the number of failures reaches each of them.
func sweepAll(t *testing.T, s *sweep, stride uint64) {
	lateError := failure{Fault: pgtest.Fault{Code: diskFull, Late: true}}
	pair := testutil.Seed(t)

	for _, w := range workloads {
		passed := t.Run(w.name, func(t *testing.T) {
			statements := s.run(t, w.run, 0, failure{})
			wantStatements(t, statements, w.needs...)

			for n := 1; n <= len(statements); n++ {
				for _, f := range allFailures() {
					pair++
					if f == lateError || pair%stride == 0 {
						s.run(t, w.run, n, f)
					}
				}
			}
			t.Logf("failed each of %d statements", len(statements))
		})
		if !passed {
			return // the database may have leftovers of the failed run
		}
	}
}

func wantStatements(t *testing.T, statements []string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !slices.ContainsFunc(statements, func(sql string) bool { return strings.Contains(sql, part) }) {
			t.Fatalf("the workload no longer runs %q:\n%s", part, listStatements(statements))
		}
	}
}

func listStatements(statements []string) string {
	var list strings.Builder
	for i, sql := range statements {
		if strings.HasPrefix(sql, "SELECT pg_is_in_recovery()") { // the settings that precede each statement behind a pooler
			_, sql, _ = strings.Cut(sql, "; ")
		}
		sql = strings.TrimPrefix(sql, pg.SelectDurableCommit+"; ")
		fmt.Fprintf(&list, "%3d %.70s\n", i+1, strings.Join(strings.Fields(sql), " "))
	}
	return list.String()
}
