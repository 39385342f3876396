package sqlite

import "testing"

// commitAndRotate commits a new cart, and starts a round that never writes its snapshots.
func commitAndRotate(t *testing.T, s *Store) *basket {
	t.Helper()
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if _, _, err := s.rotateJournal(); err != nil {
		t.Fatal(err)
	}
	return b
}

// wantAfterCrash checks that the carts would survive if the process that has dir open were killed now.
func wantAfterCrash(t *testing.T, dir string, carts ...*basket) {
	t.Helper()
	after := t.TempDir()
	copyDatabase(t, after, dir)

	s := open(t, after)
	for i, b := range carts {
		got, err := s.Load(background, b.id)
		if err != nil || !same(got, b.state) {
			t.Errorf("a crash lost acknowledged changes of cart %d: got %+v, %v", i, got, err)
		}
	}
}

func TestRotationKeepsUncoveredBatches(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)

	var carts []*basket
	for range 3 {
		carts = append(carts, commitAndRotate(t, s))
	}
	wantAfterCrash(t, dir, carts...)
}

func TestRotationKeepsReplayedBatches(t *testing.T) {
	h := newHistory(t)
	b := commitAndRotate(t, open(t, h.dir))
	wantAfterCrash(t, h.dir, append(h.baskets, b)...)
}
