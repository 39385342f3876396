package postgres

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// someCarts returns n new carts and one change for each.
func someCarts(t *testing.T, n int) (all []*basket, changes []store.Change) {
	t.Helper()
	for range n {
		b := newBasket()
		all = append(all, b)
		changes = append(changes, b.add(t, "apples"))
	}
	return all, changes
}

// forbid installs a trigger that rejects writes to the given carts, as an operator's constraint might.
func forbid(t *testing.T, url string, carts ...*basket) {
	t.Helper()
	execute(t, url, "CREATE TABLE forbidden (id BYTEA)")
	for _, b := range carts {
		execute(t, url, "INSERT INTO forbidden VALUES ($1)", b.id[:])
	}
	execute(t, url, `CREATE FUNCTION forbid() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF EXISTS (SELECT 1 FROM forbidden WHERE id = NEW.id) THEN RAISE EXCEPTION 'not this one'; END IF;
		RETURN NEW; END $$`)
	execute(t, url, "CREATE TRIGGER forbid BEFORE INSERT OR UPDATE ON carts FOR EACH ROW EXECUTE FUNCTION forbid()")
}

// TestRejectedCarts checks that a batch is committed except for the carts that the server rejects, and that these can
// be committed later.
func TestRejectedCarts(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	all, changes := someCarts(t, 700) // more than fit in one statement
	bad := []*basket{all[0], all[350], all[351], all[699]}
	forbid(t, url, bad...)
	for range 2 { // the second time, the other carts are already stored
		var rejection store.RefusedError
		if err := s.Commit(background, changes); !errors.As(err, &rejection) || errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("got %v", err)
		}
		for _, b := range bad {
			if why := rejection.Carts[b.id]; why == nil || !strings.Contains(why.Error(), "not this one") {
				t.Errorf("%v: %v", b.id, why)
			}
		}
		if len(rejection.Carts) != len(bad) {
			t.Errorf("got %d rejected carts, want %d", len(rejection.Carts), len(bad))
		}
		versions, err := s.Versions(background, rules.ID{}, rules.LastID, 1000)
		if err != nil || len(versions) != len(all)-len(bad) {
			t.Fatalf("%d carts are stored, %v", len(versions), err)
		}
	}
	execute(t, url, "DELETE FROM forbidden")
	commit(t, s, changes...)
	for _, b := range all {
		wantState(t, s, b)
	}
}

// TestManyRejectedCarts checks that the remaining carts are committed even if most of the batch, from its start, is
// rejected.
func TestManyRejectedCarts(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	all, changes := someCarts(t, 100)
	slices.SortFunc(all, func(a, b *basket) int { return bytes.Compare(a.id[:], b.id[:]) })
	forbid(t, url, all[:60]...)
	var rejection store.RefusedError
	if err := s.Commit(background, changes); !errors.As(err, &rejection) || len(rejection.Carts) != 60 {
		t.Errorf("got %v", err)
	}
	if err := s.Commit(background, changes[:1]); err != nil && !errors.As(err, &rejection) {
		t.Errorf("got %v", err)
	}
	for _, b := range all[60:] {
		wantState(t, s, b)
	}
}

// TestCommitRecoversFromServerErrors checks that the same store can commit the same changes once the cause of a server
// error is fixed.
func TestCommitRecoversFromServerErrors(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	execute(t, url, "CREATE ROLE clerk LOGIN; CREATE ROLE heir")
	for name, test := range map[string]struct{ do, undo, code string }{
		"privilege revoked":   {"REVOKE ALL ON carts FROM clerk", "GRANT ALL ON carts TO clerk", "42501"},
		"another owner":       {"ALTER TABLE carts OWNER TO heir; REVOKE ALL ON carts FROM clerk", "GRANT ALL ON carts TO clerk", "42501"},
		"no primary key":      {"ALTER TABLE carts DROP CONSTRAINT carts_pkey", "ALTER TABLE carts ADD PRIMARY KEY (id)", "42P10"},
		"column renamed":      {"ALTER TABLE carts RENAME COLUMN state TO content", "ALTER TABLE carts RENAME COLUMN content TO state", "42703"},
		"every cart rejected": {"ALTER TABLE carts ADD CONSTRAINT never CHECK (false) NOT VALID", "ALTER TABLE carts DROP CONSTRAINT never", "23514"},
		"no schema privilege": {"REVOKE ALL ON SCHEMA public FROM PUBLIC, clerk", "GRANT ALL ON SCHEMA public TO clerk", "42"},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, url, Options{})
			execute(t, url, "GRANT ALL ON carts, fragments, goose_db_version TO clerk; GRANT ALL ON SCHEMA public TO clerk")
			as := open(t, strings.Replace(url, "cartd@", "clerk@", 1), Options{})
			all, changes := someCarts(t, 30)
			commit(t, as, changes[0])
			execute(t, url, test.do)
			for _, changes := range [][]store.Change{changes, changes[:1], changes[1:2]} {
				err := as.Commit(background, changes)
				var rejection store.RefusedError
				alone := errors.As(err, &rejection) && len(rejection.Carts) == len(changes) // the error may be attributed to the individual carts
				if !errors.Is(err, store.ErrUnavailable) && !alone || !strings.Contains(err.Error(), test.code) {
					t.Errorf("%d carts: got %v", len(changes), err)
				}
			}
			execute(t, url, test.undo)
			commitWithRetry(t, as, changes...)
			for _, b := range all {
				wantState(t, s, b)
			}
		})
	}
}

// TestLazyWithoutPrivileges checks that a lazy store opens while its role has no privileges, and recovers when they are
// granted.
func TestLazyWithoutPrivileges(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	commit(t, open(t, url, Options{}), newBasket().add(t, "apples"))
	execute(t, url, "CREATE ROLE novice LOGIN; REVOKE ALL ON SCHEMA public FROM PUBLIC")
	as := strings.Replace(url, "cartd@", "novice@", 1)
	s := open(t, as, Options{Lazy: true})
	b := newBasket()
	next := b.add(t, "pears")
	if err := s.Commit(background, []store.Change{next}); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("got %v", err)
	}
	execute(t, url, "GRANT ALL ON SCHEMA public TO novice; GRANT ALL ON ALL TABLES IN SCHEMA public TO novice")
	awaitReachable(t, s)
	commitWithRetry(t, s, next)
	wantState(t, s, b)
}

// keepLocked runs statement in a separate transaction, which holds its locks until unlock is called.
func keepLocked(t *testing.T, url, statement string, args ...any) (unlock func()) {
	t.Helper()
	conn, err := pgx.Connect(background, url)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(background, "BEGIN"); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(background, statement, args...); err != nil {
		t.Fatal(err)
	}
	unlock = sync.OnceFunc(func() {
		_, _ = conn.Exec(background, "ROLLBACK") // closing the connection would release the locks only later
		_ = conn.Close(background)
	})
	t.Cleanup(unlock)
	return unlock
}

// TestLockedRow checks that a locked row blocks no other cart, and causes only one timeout.
func TestLockedRow(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: time.Second})
	all, changes := someCarts(t, 700)
	commit(t, s, changes...)
	for i, b := range all {
		changes[i] = b.add(t, "pears")
	}
	locked := all[300]
	unlock := keepLocked(t, url, "SELECT * FROM carts WHERE id = $1 FOR UPDATE", locked.id[:])
	for range 3 {
		var rejection store.RefusedError
		if err := s.Commit(background, changes); !errors.As(err, &rejection) || len(rejection.Carts) != 1 || !errors.Is(rejection.Carts[locked.id], errLocked) {
			t.Fatalf("got %v", err)
		}
	}
	for _, b := range all {
		if b != locked {
			wantState(t, s, b)
		}
	}
	if s.limit != maxStatementLimit {
		t.Error("a locked row lowered the statement limit")
	}
	unlock()
	commit(t, s, changes...)
	wantState(t, s, locked)
	if len(s.slow) > 0 {
		t.Error("a cart is still marked as slow")
	}
}

// TestUncommittedInsertBlocksOneCart checks that a cart is isolated if it waits for another transaction's insert, which
// is not visible as a locked row.
func TestUncommittedInsertBlocksOneCart(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: 500 * time.Millisecond})
	all, changes := someCarts(t, 8)
	unlock := keepLocked(t, url, "INSERT INTO carts (id, revision, state, checksum, version) VALUES ($1, 1, '', 1, 1)", all[3].id[:])
	var rejection store.RefusedError
	for tries := 1; ; tries++ {
		err := s.Commit(background, changes)
		if errors.As(err, &rejection) {
			break
		}
		if !errors.Is(err, store.ErrUnavailable) || tries == 20 {
			t.Fatalf("try %d: %v", tries, err)
		}
	}
	if len(rejection.Carts) != 1 || rejection.Carts[all[3].id] == nil {
		t.Errorf("got %v", rejection)
	}
	unlock()
	commitWithRetry(t, s, changes...)
	for _, b := range all {
		wantState(t, s, b)
	}
}

// TestLockedTable checks that a table lock fails the whole commit with store.ErrUnavailable after the first statement,
// without rejecting individual carts.
func TestLockedTable(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: time.Second})
	all, changes := someCarts(t, 600)
	unlock := keepLocked(t, url, "LOCK TABLE carts IN SHARE MODE") // the lock that CREATE INDEX takes
	for _, changes := range [][]store.Change{changes, changes[:1], changes[:1]} {
		if err := s.Commit(background, changes); !errors.Is(err, store.ErrUnavailable) || errors.As(err, new(store.RefusedError)) {
			t.Errorf("%d carts: got %v", len(changes), err)
		}
	}
	if s.limit != maxStatementLimit {
		t.Error("a locked table lowered the statement limit")
	}
	unlock()
	commitWithRetry(t, s, changes...)
	for _, b := range all[:10] {
		wantState(t, s, b)
	}
}
