package postgres

import (
	"errors"
	"testing"
	"time"

	"cartd/cart/store"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// TestAfterAStall checks that the statement limit, after dropping to one cart, grows fast enough to save the backlog in
// few statements.
func TestAfterAStall(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	w := new(upsertTracer)
	s := open(t, url, Options{StatementTimeout: 500 * time.Millisecond, Tracer: w})
	_, changes := someCarts(t, 4096)
	execute(t, url, `CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(1); RETURN NEW; END $$`)
	execute(t, url, "CREATE TRIGGER stall BEFORE INSERT OR UPDATE ON carts FOR EACH ROW EXECUTE FUNCTION stall()")
	for s.limit.carts > 1 {
		if err := s.Commit(background, changes); !errors.Is(err, store.ErrUnavailable) {
			t.Fatal(err)
		}
	}
	execute(t, url, "DROP TRIGGER stall ON carts")
	w.statements = 0
	commit(t, s, changes...)
	if w.statements > 50 {
		t.Errorf("got %d statements, want at most 50", w.statements)
	}
}
