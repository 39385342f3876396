//go:build e2e

package rolling

import (
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestReplayWhileDatabaseRejectsWrites replays real or synthetic invoices while the database rejects all commits for
// ten seconds. No request may fail, and every cart must match the files.
func TestReplayWhileDatabaseRejectsWrites(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	r := newRolling(t)
	execute := func(statement string) {
		t.Helper()
		if err := pgtest.Exec(r.database.URL, statement); err != nil {
			t.Fatal(err)
		}
	}
	files := harness.Days(t) // replayed repeatedly while the fault lasts
	replays := harness.Repeat(func() bool { return r.replay(files) })
	everywhere := func(what string, holds func(doc status.Document) bool) {
		t.Helper()
		for _, n := range r.nodes {
			harness.Await(t, what, func() bool { return holds(n.Status()) })
		}
	}
	everywhere("the database has some carts", func(doc status.Document) bool { return doc.Store.Commits > 0 })
	execute("ALTER TABLE carts DROP CONSTRAINT carts_pkey")
	everywhere("commits have failed for ten seconds", func(doc status.Document) bool {
		return !doc.Store.StalledSince.IsZero() && doc.Time.Sub(doc.Store.StalledSince) > 10*time.Second
	})
	execute("ALTER TABLE carts ADD PRIMARY KEY (id)")
	everywhere("commits succeed again", func(doc status.Document) bool { return doc.Store.StalledSince.IsZero() })
	t.Logf("replayed %d times", replays())
	everywhere("all carts are saved", func(doc status.Document) bool { return doc.Carts.Unsaved == 0 })
}
