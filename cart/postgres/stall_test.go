package postgres

import (
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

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

// TestPausedReader stops reading in the middle of a large result. A node may lose that session, but a command must not.
func TestPausedReader(t *testing.T) {
	t.Parallel()
	_, url := pgtest.StartOnTCP(t)
	url += "&statement_timeout=0"
	startReading := func(s *Store) pgx.Rows {
		rows, err := s.readers.Query(background, "SELECT repeat('x', 10000) FROM generate_series(1, 10000)")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(rows.Close)
		return rows
	}
	command, node := open(t, url, Options{}), open(t, url, Options{ReadsPromptly: true})
	saved := saveCart(t, node)

	ofCommand, ofNode := startReading(command), startReading(node)
	<-time.After(time.Minute) // well over tcp_user_timeout; the kernel's clock cannot be faked
	ofCommand.Close()
	ofNode.Close()

	if err := ofCommand.Err(); err != nil {
		t.Errorf("the command lost its session: %v", err)
	}
	t.Logf("the node's read, which depends on the kernel: %v", ofNode.Err())
	wantState(t, node, saved)
	wantState(t, node, saveCart(t, node))
}
