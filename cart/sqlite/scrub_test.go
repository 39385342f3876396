package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// shop is a set of test carts. Each cart's lines repeat the cart's number, so that any remnant of a cart can be found
// in a file.
type shop struct {
	t      *testing.T
	random *rand.Rand
	carts  []*basket
}

func newShop(t *testing.T, carts int) *shop {
	p := &shop{t: t, random: rand.New(rand.NewPCG(1, 2))}
	for range carts {
		p.carts = append(p.carts, newBasket())
	}
	return p
}

// grow adds a line to each unerased cart, and several lines to some, so that rows move and use overflow pages.
func (p *shop) grow() (changes []store.Change) {
	for i, b := range p.carts {
		for n := 1 + i%7/6*p.random.IntN(16); n > 0 && !b.state.Erased; n-- {
			changes = append(changes, b.add(p.t, fmt.Sprint(p.random.Int32())+strings.Repeat(fmt.Sprintf("<%04d>", i), 1+p.random.IntN(30))))
		}
	}
	return changes
}

func (p *shop) fill(s *Store) {
	for range 5 {
		commit(p.t, s, p.grow()...)
		round(p.t, s)
	}
}

// eraseHalf erases every second cart.
func (p *shop) eraseHalf() (changes []store.Change) {
	for i := 0; i < len(p.carts); i += 2 {
		changes = append(changes, p.carts[i].erase())
	}
	return changes
}

func (b *basket) erase() store.Change {
	b.state = &crdt.State{Erased: true}
	return store.Change{ID: b.id, Delta: &crdt.Delta{State: *b.state}}
}

// numbersIn searches the files in dir for cart numbers. It maps each number to the name of a file that contains it.
func numbersIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	found := make(map[string]string)
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		for _, number := range regexp.MustCompile(`<\d{4}>`).FindAll(b, -1) {
			found[string(number)] = f.Name()
		}
	}
	return found
}

// numbersAfterScrub is numbersIn, but ignores the unused space of database pages, where SQLite occasionally leaves a stale copy.
func numbersAfterScrub(t *testing.T, dir string) map[string]string {
	t.Helper()
	dir = crashed(t, dir)
	file, rows := filepath.Join(dir, databaseName), filepath.Join(t.TempDir(), databaseName)
	err := withImmutableDB(file, func(db *sql.DB) error {
		_, err := db.Exec("VACUUM INTO ?", rows)
		return err
	})
	if err = errors.Join(err, os.Rename(rows, file)); err != nil {
		t.Fatal(err)
	}
	return numbersIn(t, dir)
}

// wantScrubbed checks that only unused page space can hold erased carts, and that a crash now would lose nothing.
func (p *shop) wantScrubbed(dir string) {
	p.t.Helper()
	p.wantOnlyLive(dir, numbersAfterScrub(p.t, dir))
}

// wantOnlyLive checks that exactly the carts that are not erased were found, and that the store is intact.
func (p *shop) wantOnlyLive(dir string, found map[string]string) {
	p.t.Helper()
	s := open(p.t, crashed(p.t, dir))
	for i, b := range p.carts {
		if file := found[fmt.Sprintf("<%04d>", i)]; (file == "") != b.state.Erased {
			p.t.Errorf("cart %d (erased: %t) found in file %q", i, b.state.Erased, file)
		}
		wantState(p.t, s, b)
	}
	if err := checkFile(background, s.readers, "integrity_check"); err != nil {
		p.t.Error(err)
	}
}

// crashed copies dir in its current state, as a crash would leave it, and returns the copy.
func crashed(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

func scrub(tb testing.TB, s *Store) {
	tb.Helper()
	if err := s.Scrub(background); err != nil {
		tb.Fatal(err)
	}
}

// TestScrub checks that no erased data remains in the rows, the journal or the write-ahead log, regardless of any
// failure between the erasure and the scrub.
func TestScrub(t *testing.T) {
	t.Parallel()
	for name, between := range map[string]func(p *shop, s *Store) *Store{
		"nothing": func(_ *shop, s *Store) *Store { return s },
		"a crash": func(p *shop, s *Store) *Store { return open(p.t, crashed(p.t, s.journal.dir)) },
		"a crash in a round": func(p *shop, s *Store) *Store {
			if _, _, err := s.rotateJournal(); err != nil {
				p.t.Fatal(err)
			}
			late := basket{p.carts[0].id, new(crdt.State)}
			commit(p.t, s, deltaOnly(late.add(p.t, "<0000>")))
			return open(p.t, crashed(p.t, s.journal.dir))
		},
		"a full disk": func(p *shop, s *Store) *Store {
			defer s.Fill()()
			if err := s.Scrub(background); !errors.Is(err, store.ErrUnavailable) {
				p.t.Errorf("got %v, want %v", err, store.ErrUnavailable)
			}
			return s
		},
		"a crash on a full disk": func(p *shop, s *Store) *Store {
			defer s.Fill()()
			_ = s.Scrub(background) // fails while writing a journal header
			return open(p.t, crashed(p.t, s.journal.dir))
		},
		"a reader": func(p *shop, s *Store) *Store {
			rows, err := s.readers.Query("SELECT id FROM carts")
			if err != nil || !rows.Next() || rows.Err() != nil {
				p.t.Fatal(err)
			}
			defer rows.Close()
			if err := s.Scrub(background); !errors.Is(err, errLogInUse) {
				p.t.Errorf("got %v, want %v", err, errLogInUse)
			}
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, s := newShop(t, 20), open(t, t.TempDir())
			scrub(t, s)
			p.fill(s)
			commit(t, s, p.eraseHalf()...)
			s = between(p, s)
			scrub(t, s)
			p.wantScrubbed(s.journal.dir)
			commit(t, s, p.grow()...)
			p.wantScrubbed(s.journal.dir)
		})
	}
}

// TestScrubPurged checks that both Scrub and Close remove purged carts, even if an earlier process purged them.
func TestScrubPurged(t *testing.T) {
	t.Parallel()
	p, s := newShop(t, 20), open(t, t.TempDir())
	scrub(t, s)
	p.fill(s)
	if n, err := s.Purge(background, crdt.TimestampAt(at.AddDate(1, 0, 0))); n != len(p.carts) || err != nil {
		t.Fatalf("purged %d: %v", n, err)
	}
	later := crashed(t, s.journal.dir)
	scrub(t, s)
	closeStore(t, open(t, later))
	for _, dir := range []string{s.journal.dir, later} {
		if found := numbersAfterScrub(t, dir); len(found) > 0 {
			t.Errorf("remnants of purged carts: %v", found)
		}
	}
}

// TestScrubDamaged checks that an erasure without a full state also removes a damaged row and unjoinable deltas.
func TestScrubDamaged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, s := newShop(t, 3), open(t, dir)
	commit(t, s, p.grow()[:2]...)
	closeStore(t, s)
	damageSnapshot(t, dir, p.carts[0].id)
	s = open(t, dir)
	for _, c := range p.grow() {
		commit(t, s, deltaOnly(c))
	}
	round(t, s)
	if ids := s.Incomplete(); !slices.Contains(ids, p.carts[2].id) {
		t.Errorf("Incomplete() = %v, want it to include cart 2", ids)
	}
	commit(t, s, p.eraseHalf()...)
	for _, s := range []*Store{s, open(t, crashed(t, dir))} {
		scrub(t, s)
		p.wantScrubbed(s.journal.dir)
	}
}

// TestErasedCustomerLeavesNoTrace checks that erasing a customer removes all data of the customer and the merged guest
// carts.
func TestErasedCustomerLeavesNoTrace(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := open(t, dir)
	traces := func() (n int) {
		files, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is well-formed
		for _, name := range files {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			n += strings.Count(string(b), "secret")
		}
		return n
	}
	service := cart.New(cart.Options{Store: s, CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }})
	t.Cleanup(func() { _ = service.Close(background) })
	steps := []rules.Step{
		{Command: rules.Add{Line: rules.LineRef{SKU: "secret-sku"}, Quantity: 1}},
		{Command: rules.Update{Email: new(new("secret@example.com"))}},
	}
	for _, currency := range []string{"EUR", "USD"} {
		guest, token, _, err := service.Create(background, cart.Access{}, currency, steps, store.Default)
		if err == nil {
			_, err = service.Merge(background, cart.MergeRequest{Customer: "secret-id", Guest: guest, Token: &token})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	round(t, s)
	if traces() == 0 {
		t.Fatal("the customer's data is not found before the erasure")
	}
	_, err := service.EraseCustomer(background, "secret-id", store.Default)
	if err := errors.Join(err, s.Scrub(background)); err != nil || traces() > 0 {
		t.Errorf("got %d traces, %v; want none", traces(), err)
	}
}

func TestScrubKeepsConcurrentCommits(t *testing.T) {
	r := openRig(t)
	var commitAgain func()
	commitAgain = func() {
		r.must("commit", r.commit(r.newCart().add(t, "apples")))
		r.faults.beforeCommit = commitAgain
	}
	commitAgain()

	scrub(t, r.store)
	r.check("the scrub")
}

// TestScrubAfterFailedRound checks that a scrub finishes the round before it removes the only copy of a delta behind a gap.
func TestScrubAfterFailedRound(t *testing.T) {
	r := openRig(t)
	b := r.newCart()
	first := b.add(t, "apples")
	withheld := deltaOnly(b.add(t, "pears"))
	r.must("commit", r.commit(first, deltaOnly(b.add(t, "plums"))))

	r.faults.failAfterCommit()
	if err := r.store.round(); !errors.Is(err, store.ErrUnavailable) {
		t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
	}

	scrub(t, r.store)
	r.must("commit", r.commit(withheld))
	r.check("closing the gap")
}
