package sqlite

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// shop is carts whose lines are nothing but their number, over and over, so that any piece of one is found.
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

// grow adds a line to each cart that is left, and several to some: their rows move, and overflow.
func (p *shop) grow() (changes []cart.Change) {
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

// eraseHalf erases every other cart.
func (p *shop) eraseHalf() (changes []cart.Change) {
	for i := 0; i < len(p.carts); i += 2 {
		changes = append(changes, p.carts[i].erase())
	}
	return changes
}

func (b *basket) erase() cart.Change {
	b.state = &crdt.State{Erased: true}
	return cart.Change{ID: b.id, Delta: &crdt.Delta{State: *b.state}}
}

// numbersIn returns the numbers of carts that the files of a directory have, each with the name of one.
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

// wantScrubbed checks that the files have just the carts that are not erased, and that a crash now would lose nothing.
func (p *shop) wantScrubbed(dir string) {
	p.t.Helper()
	found := numbersIn(p.t, dir)
	s := open(p.t, crashed(p.t, dir))
	for i, b := range p.carts {
		if file := found[fmt.Sprintf("<%04d>", i)]; (file == "") != b.state.Erased {
			p.t.Errorf("cart %d, erased: %t, is in %q", i, b.state.Erased, file)
		}
		wantState(p.t, s, b)
	}
	if err := checkFile(background, s.readers, "integrity_check"); err != nil {
		p.t.Error(err)
	}
}

// crashed returns a directory with the files of another, as they are.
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

// TestScrub: whatever comes between an erasure and the scrub, nothing is left.
func TestScrub(t *testing.T) {
	t.Parallel()
	for name, between := range map[string]func(p *shop, s *Store) *Store{
		"nothing": func(_ *shop, s *Store) *Store { return s },
		"a crash": func(p *shop, s *Store) *Store { return open(p.t, crashed(p.t, s.journal.dir)) },
		"a crash in a round": func(p *shop, s *Store) *Store {
			if _, _, err := s.turnJournal(); err != nil {
				p.t.Fatal(err)
			}
			late := basket{p.carts[0].id, new(crdt.State)}
			commit(p.t, s, bare(late.add(p.t, "<0000>")))
			return open(p.t, crashed(p.t, s.journal.dir))
		},
		"a full disk": func(p *shop, s *Store) *Store {
			defer s.Fill()()
			if err := s.Scrub(background); !errors.Is(err, cart.ErrNoRoom) {
				p.t.Errorf("got %v, want %v", err, cart.ErrNoRoom)
			}
			return s
		},
		"a crash on a full disk": func(p *shop, s *Store) *Store {
			defer s.Fill()()
			_ = s.Scrub(background) // it leaves off in a header of the journal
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

// TestScrubSlack: of many carts that grew, secure_delete alone leaves some; without it, as in the first release, they are
// all over the file. Commits and rounds go on meanwhile.
func TestScrubSlack(t *testing.T) {
	t.Parallel()
	for setting, carts := range map[string]int{"on": 1000, "off": 300} {
		if !testutil.FullSize() {
			carts = 60
		}
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			p, s := newShop(t, carts), open(t, t.TempDir())
			scrub(t, s)
			exec(t, s.behind.conn, "PRAGMA secure_delete = "+setting)
			p.fill(s)
			commit(t, s, append(p.eraseHalf(), p.grow()...)...)
			round(t, s)
			exec(t, s.behind.conn, "PRAGMA secure_delete = on")

			var scrubbing sync.WaitGroup
			scrubbing.Go(func() {
				if err := s.Scrub(background); err != nil {
					t.Error(err)
				}
			})
			for i := 1; i < 60; i += 2 {
				commit(t, s, p.carts[i].add(t, strings.Repeat("new", 60)))
				round(t, s)
			}
			scrubbing.Wait()
			scrub(t, s)
			p.wantScrubbed(s.journal.dir)
		})
	}
}

// TestScrubPurged: a store that is closed has nothing of what an earlier process has purged either.
func TestScrubPurged(t *testing.T) {
	t.Parallel()
	p, s := newShop(t, 20), open(t, t.TempDir())
	scrub(t, s)
	exec(t, s.behind.conn, "PRAGMA secure_delete = off")
	p.fill(s)
	if n, err := s.Purge(background, crdt.TimestampAt(at.AddDate(1, 0, 0))); n != len(p.carts) || err != nil {
		t.Fatalf("purged %d: %v", n, err)
	}
	later := crashed(t, s.journal.dir)
	scrub(t, s)
	synctest.Test(t, func(t *testing.T) { closeStore(t, open(t, later)) }) // where it has all the time
	for _, dir := range []string{s.journal.dir, later} {
		if found := numbersIn(t, dir); len(found) > 0 {
			t.Errorf("left: %v", found)
		}
	}
}

// TestScrubDamaged: an erasure that comes without a state takes a damaged row along, and changes that begin nowhere.
func TestScrubDamaged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, s := newShop(t, 3), open(t, dir)
	commit(t, s, p.grow()[:2]...)
	closeStore(t, s)
	damageSnapshot(t, dir, p.carts[0].id)
	s = open(t, dir)
	for _, c := range p.grow() {
		commit(t, s, bare(c))
	}
	round(t, s)
	if ids := s.Incomplete(); !slices.Contains(ids, p.carts[2].id) {
		t.Errorf("incomplete are %v", ids)
	}
	commit(t, s, p.eraseHalf()...)
	for _, s := range []*Store{s, open(t, crashed(t, dir))} {
		scrub(t, s)
		p.wantScrubbed(s.journal.dir)
	}
}

// TestScrubSparesRows: rows of all sizes around those at which they overflow stay as they are.
func TestScrubSparesRows(t *testing.T) {
	t.Parallel()
	s := open(t, t.TempDir())
	exec(t, s.behind.conn, `CREATE TABLE sizes AS
		WITH RECURSIVE near (n) AS (VALUES (-8) UNION ALL SELECT n + 1 FROM near WHERE n < 2)
		SELECT printf('%.*c', column1 + n, 'x') AS text FROM near, (VALUES (4061), (4581), (8153), (8673), (12245))`)
	scrub(t, s)
	var whole int
	err := s.readers.QueryRow("SELECT count(*) FROM sizes WHERE instr(CAST(text AS BLOB), x'00') = 0").Scan(&whole)
	if whole != 55 || err != nil {
		t.Errorf("%d of 55 rows are whole: %v", whole, err)
	}
}

// TestScrubOtherFormat: pages that cannot be told apart are not touched, and the store goes on.
func TestScrubOtherFormat(t *testing.T) {
	t.Parallel()
	s := open(t, t.TempDir())
	exec(t, s.behind.conn, "PRAGMA auto_vacuum = full; VACUUM")
	if err := s.Scrub(background); !errors.Is(err, errFormat) {
		t.Errorf("got %v, want %v", err, errFormat)
	}
	commit(t, s, newBasket().add(t, "apples"))
}

// FuzzPage: whatever a page has, its slack lies within it, and to zero that changes nothing of its layout.
func FuzzPage(f *testing.F) {
	f.Add([]byte{tableLeaf, 0, 16, 0, 1, 0, 12, 0, 0, 12, 1, 1, 0xa0, 0, 1, 1, 0, 0, 0, 6, 1, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		p := make(page, pageSize)
		copy(p, b)
		cells, slack := p.layout()
		for _, s := range slack {
			clear(p[s.from:s.to])
		}
		for _, cell := range cells {
			p.overflow(cell)
		}
		if c, s := p.layout(); !slices.Equal(c, cells) || !slices.Equal(s, slack) {
			t.Errorf("%v and %v have become %v and %v", cells, slack, c, s)
		}
	})
}

// BenchmarkScrub reads a database in which there is nothing to zero, rests included.
func BenchmarkScrub(b *testing.B) {
	s := open(b, b.TempDir())
	exec(b, s.behind.conn, `CREATE TABLE filler AS
		WITH RECURSIVE rows (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM rows WHERE n < 100000) SELECT randomblob(500) FROM rows`)
	scrub(b, s)
	b.SetBytes(s.Size())
	for b.Loop() {
		s.erasures.Add(1)
		scrub(b, s)
	}
}

// TestErasedCustomerLeaves: nothing tells of her afterwards, or of the guest that she was.
func TestErasedCustomerLeaves(t *testing.T) {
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
	steps := []cart.Step{
		{Command: cart.Add{Line: cart.LineRef{SKU: "secret-sku"}, Quantity: 1}},
		{Command: cart.Update{Email: new(new("secret@example.com"))}},
	}
	for _, currency := range []string{"EUR", "USD"} {
		guest, token, _, err := service.Create(background, cart.Access{}, currency, steps, cart.Default)
		if err == nil {
			_, err = service.Merge(background, cart.MergeRequest{Customer: "secret-id", Guest: guest, Token: &token})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	round(t, s)
	if traces() == 0 {
		t.Fatal("she is not found before")
	}
	_, err := service.EraseCustomer(background, "secret-id", cart.Default)
	if err := errors.Join(err, s.Scrub(background)); err != nil || traces() > 0 {
		t.Errorf("%d traces are left, %v", traces(), err)
	}
}
