package sqlite

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

// history is the directory of a crashed store whose journal has rotated twice, with one cart per batch.
type history struct {
	dir     string
	baskets []*basket
}

// newHistory commits batches 1 to 3, which snapshots then cover. Batches 4 and 5 go to the older file, and 6 to 8 to
// the newer file, which overwrites 1 to 3. The store crashes before the second round has written any snapshots.
func newHistory(t *testing.T) history {
	t.Helper()
	h := history{dir: t.TempDir()}
	live := t.TempDir()
	s := open(t, live)
	add := func(n int) {
		for range n {
			b := newBasket()
			commit(t, s, b.add(t, "a line with a name that takes some room"))
			h.baskets = append(h.baskets, b)
		}
	}
	add(3)
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	add(2)
	if _, _, err := s.rotateJournal(); err != nil {
		t.Fatal(err)
	}
	add(3)
	copyDatabase(t, h.dir, live)
	return h
}

// wantAll checks that the store has the carts of all batches, except those of the batch numbers in but.
func (h history) wantAll(t *testing.T, but ...int) {
	t.Helper()
	s := open(t, h.dir)
	defer closeStore(t, s)
	for i, b := range h.baskets {
		missing := false
		for _, n := range but {
			missing = missing || n == i+1
		}
		if !missing {
			wantState(t, s, b)
		} else if _, err := s.Load(background, b.id); !errors.Is(err, rules.ErrNotFound) {
			t.Errorf("batch %d: got %v, want %v", i+1, err, rules.ErrNotFound)
		}
	}
}

// frame returns the index of the file that contains a batch, and the byte range of its frame.
func (h history) frame(t *testing.T, number int64) (file int, from, to int) {
	t.Helper()
	contents, err := readJournal(h.dir)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range contents {
		from = headerSize
		for _, f := range c.frames {
			to = from + frameOverhead + len(f.batch)
			if f.number == number {
				return i, from, to
			}
			from = to
		}
	}
	t.Fatalf("batch %d is in no file", number)
	return 0, 0, 0
}

// edit replaces the contents of a journal file with the result of change.
func (h history) edit(t *testing.T, file int, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(journalName(h.dir, file))
	if err == nil {
		err = os.WriteFile(journalName(h.dir, file), change(b), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestJournalRotation(t *testing.T) {
	h := newHistory(t)
	older, _, _ := h.frame(t, 5)
	newer, from, _ := h.frame(t, 6)
	if older == newer || from != headerSize {
		t.Errorf("batch 5 is in file %d, batch 6 at %d of file %d", older, from, newer)
	}
	h.wantAll(t)
	h.wantAll(t) // again, after a clean shutdown
}

// TestTornBatch truncates the last batch at many offsets, as a crash can. No other batch may be lost, and commits must
// continue.
func TestTornBatch(t *testing.T) {
	h := newHistory(t)
	file, from, to := h.frame(t, 8)
	for cut := from; cut < to; cut += testutil.InDefaultTier(29, 7) {
		for _, tail := range [][]byte{nil, make([]byte, to-cut), bytes.Repeat([]byte{0xff}, to-cut)} {
			torn := history{t.TempDir(), h.baskets}
			copyDatabase(t, torn.dir, h.dir)
			torn.edit(t, file, func(b []byte) []byte { return append(b[:cut:cut], tail...) })
			s := open(t, torn.dir)
			next := newBasket()
			commit(t, s, next.add(t, "apples"))
			abandoned := t.TempDir()
			copyDatabase(t, abandoned, torn.dir)
			closeStore(t, s)
			torn.dir = abandoned
			torn.wantAll(t, 8)
			wantState(t, open(t, abandoned), next)
		}
	}
}

// TestDamagedJournal checks that a flipped bit is detected in a header or in any batch except the last.
func TestDamagedJournal(t *testing.T) {
	for name, test := range map[string]struct {
		batch   int64 // the batch whose frame, or whose file's header, is damaged
		header  bool
		want    string
		without []int // batches that are lost when the file is moved away
	}{
		"in the middle":            {batch: 7, want: "batch 7 ", without: []int{6, 7, 8}},
		"at the beginning":         {batch: 6, want: "batch 6 ", without: []int{6, 7, 8}},
		"end of the older file":    {batch: 5, want: "batch 5 ", without: []int{4, 5}},
		"header of the newer file": {batch: 6, header: true, want: "the header ", without: []int{6, 7, 8}},
		"header of the older file": {batch: 4, header: true, want: "the header ", without: []int{4, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t)
			file, from, to := h.frame(t, test.batch)
			if test.header {
				from, to = 0, headerSize
			}
			for i := from; i < to; i += testutil.InDefaultTier(17, 5) {
				flip := func(b []byte) []byte { b[i] ^= 0x10; return b }
				h.edit(t, file, flip)
				for what, try := range map[string]func() error{
					"open":   func() error { _, err := Open(background, h.dir, Options{}); return err },
					"backup": func() error { _, err := Backup(background, h.dir, h.dir+"/backup", Extras{}); return err },
				} {
					if err := try(); !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), test.want) ||
						!strings.Contains(err.Error(), journalName(h.dir, file)) {
						t.Fatalf("byte %d, %s: got %v, want an error that names %sin file %d", i, what, err, test.want, file)
					}
				}
				h.edit(t, file, flip)
			}
			if err := os.Remove(journalName(h.dir, file)); err != nil {
				t.Fatal(err)
			}
			h.wantAll(t, test.without...)
		})
	}
}

// TestForgedFrame checks that data which looks like a frame, such as a cart's text, is ignored without the file's
// random marker.
func TestForgedFrame(t *testing.T) {
	h := newHistory(t)
	file, from, to := h.frame(t, 8)
	h.edit(t, file, func(b []byte) []byte {
		forged := bytes.Clone(b[from:to])
		forged[0] ^= 1
		return append(b, forged...)
	})
	h.wantAll(t)
}

func FuzzParseJournal(f *testing.F) {
	dir := f.TempDir()
	s := open(f, dir)
	for range 3 {
		commit(f, s, newBasket().add(f, "apples"))
	}
	b, err := os.ReadFile(journalName(dir, 0))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add(b[:len(b)-1])
	f.Fuzz(func(t *testing.T, b []byte) {
		c := parseJournal(b)
		size := 0
		for _, f := range c.frames {
			size += frameOverhead + len(f.batch)
		}
		if size > len(c.written) || c.synced > len(c.written) {
			t.Fatalf("%d bytes of frames in %d, %d of which were synced", size, len(c.written), c.synced)
		}
	})
}
