package postgres

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// beforeLabels reverts the table to 0.1.0's schema.
const beforeLabels = `DROP INDEX carts_by_label; DROP INDEX carts_awaiting_label;
	ALTER TABLE carts DROP kind, DROP updated_at, DROP hourly, DROP filed_at, DROP labelled_hour;`

// spread returns n new carts whose update times are randomly distributed over span.
func spread(random *rand.Rand, state crdt.State, n int, span time.Duration) (changes []store.Change) {
	for range n {
		state.Lifetime.Updated = crdt.TimestampAt(at.Add(testutil.Duration(random, span)))
		changes = append(changes, store.Change{ID: rules.NewID(), State: new(state), New: true})
	}
	return changes
}

// rewrite turns a cart into a customer cart, and stores it without a label, as 0.1.0 would.
func rewrite(t *testing.T, where string, b *basket) {
	t.Helper()
	b.change(t, func(e crdt.Event) *crdt.Delta {
		d := e.Touch(b.state)
		for _, r := range rules.Blank("ann", "EUR", at).Registers {
			e.Write(d, r.Name, r.Value, false)
		}
		return d
	})
	encoded := crdt.AppendState(nil, b.state)
	execute(t, where, "UPDATE carts SET revision = revision + 1, state = $1, checksum = $2, expires_at = 1, expires_hour = 0 WHERE id = $3",
		encoded, int64(stored.Checksum(b.id, encoded)), b.id[:])
}

// wantListed waits until listing is available, and checks the number of carts of a kind.
func wantListed(t *testing.T, s *Store, kind rules.Kind, want int) {
	t.Helper()
	await(t, "listing did not become available", func() bool {
		carts, _, err := s.List(background, store.Query{Kind: kind, Limit: want + 1})
		if !errors.Is(err, store.ErrUnlisted) && (err != nil || len(carts) != want) {
			t.Fatalf("got %d carts of kind %d, want %d: %v", len(carts), kind, want, err)
		}
		return err == nil
	})
}

// TestRowsOfTheFirstRelease checks that carts are listed correctly after an older node rewrites a row, and after a dump
// from 0.1.0 replaces the table.
func TestRowsOfTheFirstRelease(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	s, b, corrupted := open(t, url, Options{}), newBasket(), newBasket()
	commit(t, s, b.add(t, "apples"), corrupted.add(t, "pears"))
	execute(t, url, flipByte, corrupted.id[:])
	rewrite(t, url, b)
	wantListed(t, s, rules.GuestCart, 0)
	if n, err := s.Purge(background, crdt.TimestampAt(at)); n != 0 || err != nil {
		t.Errorf("purged %d, %v", n, err)
	}
	wantListed(t, s, rules.CustomerCart, 1)

	execute(t, url, beforeLabels)
	commit(t, s, newBasket().add(t, "plums"))
	wantListed(t, s, rules.GuestCart, 1)
}

func TestLargeUnlabeledRowsAreReadOneAtATime(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	const count = 3
	url := pgtest.New(t)
	s := open(t, url, Options{})
	for range count {
		b := newBasket()
		for i := range 100 {
			b.add(t, strings.Repeat("x", 500+i))
		}
		commit(t, s, b.add(t, "apples"))
		rewrite(t, url, b)
	}

	for _, statement := range []string{selectUnlabeled, selectUnhashed} {
		rows, err := s.readSnapshots(background, statement, labelsPerStep)
		if err != nil || slices.ContainsFunc(rows, func(r snapshot) bool { return r.state != nil }) {
			t.Errorf("a step of %d rows holds large states, or failed: %v", len(rows), err)
		}
	}
	wantListed(t, s, rules.CustomerCart, count)

	if err := s.labelAll(background); err != nil {
		t.Fatal(err)
	}
	if rows, err := s.readSnapshots(background, selectUnlabeled, labelsPerStep); err != nil || len(rows) > 0 {
		t.Errorf("%d rows have no label: %v", len(rows), err)
	}
	wantListed(t, s, rules.CustomerCart, count)
}

// TestRewriteWithinTheHour checks that an unlabeled write is detected even if the expiry hour is unchanged, or if the
// row has none because it is a customer cart.
func TestRewriteWithinTheHour(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, guest, customer := open(t, url, Options{}), newBasket(), newBasket()
	rewrite(t, url, customer)
	for i := range 3 { // a labeled write, an unlabeled one, and another unlabeled one after background labeling
		s.hasLabelColumns.Store(i == 0)
		after := time.Duration(1+i) * time.Minute
		commit(t, s, guest.addAt(t, after), customer.addAt(t, after))
		wantListed(t, s, rules.GuestCart, 1)
		wantListed(t, s, rules.CustomerCart, 1)
		if err := s.labelAll(background); err != nil {
			t.Fatal(err)
		}
	}
}

// addAt adds an item to the cart at the given offset into a fixed hour.
func (b *basket) addAt(t *testing.T, after time.Duration) store.Change {
	return b.change(t, func(e crdt.Event) *crdt.Delta {
		e.At = crdt.TimestampAt(at.Truncate(time.Hour).Add(after))
		return e.Add(b.state, "apples", 1)
	})
}

func TestRewritesAreHOTUpdates(t *testing.T) {
	t.Parallel()
	s, b := open(t, pgtest.New(t), Options{}), newBasket()
	tx, err := s.readers.Begin(background) // a transaction's own statistics are always current
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(background) }()
	for i := range 10 {
		change := b.addAt(t, time.Duration(1+i)*time.Minute)
		if _, err := s.planAndWriteLocked(background, tx, groupByCart([]store.Change{change}), func() error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	var inPlace int
	if err := tx.QueryRow(background, "SELECT pg_stat_get_xact_tuples_hot_updated('carts'::regclass)").Scan(&inPlace); err != nil || inPlace < 8 {
		t.Errorf("%d of 9 updates were HOT updates, want at least 8: %v", inPlace, err)
	}
}

func TestHourlyCartsAreBounded(t *testing.T) {
	var h hourlyCarts
	first, late := rules.NewID(), rules.NewID()
	h.tryAdd(first, at)
	for range maxHourly - 1 {
		h.tryAdd(rules.NewID(), at)
	}
	if got := [...]bool{h.tryAdd(first, at), h.tryAdd(late, at), h.tryAdd(late, at.Add(time.Hour))}; got != [...]bool{true, false, true} {
		t.Errorf("tryAdd of a known cart, a cart over the limit, and that cart an hour later = %v, want [true false true]", got)
	}
}

func TestListOfHourlyAndExactRows(t *testing.T) {
	t.Parallel()
	s := open(t, pgtest.New(t), Options{})
	changes := spread(testutil.Rand(t), *newBasket().add(t, "apples").State, 600, 6*time.Hour)
	var want []store.Position
	for i, c := range changes {
		changes[i].New = i%4 == 0
		want = append(want, store.Listed{ID: c.ID, State: c.State}.Position())
	}
	commit(t, s, changes...)
	slices.SortFunc(want, store.Position.Compare)
	for _, q := range []store.Query{{Limit: 40}, {Limit: 40, NewestFirst: true}} {
		for positions := range slices.Chunk(want, q.Limit) {
			page, next, err := s.List(background, q)
			if !slices.EqualFunc(page, positions, func(c store.Listed, p store.Position) bool { return c.Position() == p }) {
				t.Fatalf("%+v: got %v, want %v: %v", q, page, positions, err)
			}
			q.After = next
		}
		slices.Reverse(want)
	}
}

func TestLegacyLabelSchema(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	first := open(t, url, Options{})
	commit(t, first, newBasket().add(t, "apples"))
	_ = first.Close()
	execute(t, url, beforeLabels+`ALTER TABLE carts ADD kind SMALLINT, ADD updated_at BIGINT, ADD labelled BIGINT;
		UPDATE carts SET kind = 0, updated_at = 1, labelled = checksum, expires_at = NULL, expires_hour = NULL;
		CREATE INDEX carts_awaiting_label ON carts (kind) WHERE labelled IS DISTINCT FROM checksum;
		CREATE INDEX carts_by_label ON carts (kind, updated_at, id) WHERE kind IS NOT NULL`)
	wantListed(t, open(t, url, Options{}), rules.GuestCart, 1)
}

// TestLabelsOfALargeTable blocks the creation of the label columns and indexes in several ways. Commits must work
// meanwhile, and listing must work once the obstacle is gone.
func TestLabelsOfALargeTable(t *testing.T) {
	t.Parallel()
	const carts = 2100
	server := pgtest.Start(t)
	execute(t, server.URL, "CREATE ROLE clerk LOGIN")
	for name, hinder := range map[string]func(t *testing.T, url string) (nodes string, end func()){
		"dumped": func(t *testing.T, url string) (string, func()) { return url, keepLocked(t, url, "SELECT 1 FROM carts") },
		"pooled": func(t *testing.T, url string) (string, func()) {
			execute(t, url, "ALTER TABLE carts ADD kind SMALLINT, ADD hourly BOOLEAN, ADD updated_at BIGINT, ADD filed_at BIGINT, ADD labelled_hour BIGINT")
			if pgtest.Exec(url, "CREATE UNIQUE INDEX CONCURRENTLY carts_by_label ON carts (expires_hour)") == nil {
				t.Fatal("the index build succeeded, so there is no invalid index to test with")
			}
			return server.Bouncer(t, "pool_mode=transaction").URL("pooled"), keepLocked(t, url, "LOCK carts IN ROW EXCLUSIVE MODE")
		},
		"unowned": func(t *testing.T, url string) (string, func()) {
			execute(t, url, "GRANT SELECT, INSERT, UPDATE, DELETE ON carts, fragments, goose_db_version TO clerk")
			as := strings.Replace(url, "cartd@", "clerk@", 1)
			return as, func() {
				if err := open(t, as, Options{}).Stats().Unlisted; !errors.Is(err, additions.ErrNotPermitted) {
					t.Errorf("Stats().Unlisted = %v, want ErrNotPermitted", err)
				}
				if m, err := Migrate(background, url, pg.Options{}); err != nil || m.To != 1 {
					t.Fatalf("migrate: %+v, %v", m, err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, b := server.Database(t, name), newBasket()
			first := open(t, url, Options{StatementTimeout: time.Minute})
			commit(t, first, spread(testutil.Rand(t), *b.add(t, "apples").State, carts, time.Hour)...)
			_ = first.Close()
			execute(t, url, beforeLabels)
			url, end := hinder(t, url)
			nodes := []*Store{open(t, url, Options{}), open(t, url, Options{})}
			for _, s := range nodes {
				commit(t, s, b.add(t, "pears"))
				wantState(t, s, b)
				if _, _, err := s.List(background, store.Query{Limit: 1}); !errors.Is(err, store.ErrUnlisted) {
					t.Errorf("got %v", err)
				}
			}
			end()
			for _, s := range nodes {
				wantListed(t, s, rules.GuestCart, carts+1)
			}
		})
	}
}
