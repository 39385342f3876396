package sqlite

import (
	"errors"
	"syscall"
	"testing"
)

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

// TestFailedStoreDoesNotRotate checks that a batch whose sync failed cannot hide the first batch of the next process.
func TestFailedStoreDoesNotRotate(t *testing.T) {
	for name, rotate := range map[string]func(r *rig, failStore func()) error{
		"round": func(r *rig, failStore func()) error {
			failStore()
			return r.store.round()
		},
		"scrub": func(r *rig, failStore func()) error {
			// The store fails during the second and last transaction of the scrub's first round.
			r.faults.beforeCommit = func() { r.faults.beforeCommit = failStore }
			return r.store.Scrub(background)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := openRig(t)
			b := r.newCart()
			r.must("commit", r.commit(b.add(t, "apples")))

			err := rotate(r, func() {
				r.must("commit", r.commit(b.add(t, "pears")))
				r.store.replaceJournal(func(f file) file { return unsyncedFile{f} })
				_ = r.commit(b.add(t, "plums")) // rotate returns the same error
			})
			if !errors.Is(err, syscall.EIO) {
				t.Fatalf("got %v, want %v", err, syscall.EIO)
			}
			r.kill()

			next := newBasket()
			commit(t, open(t, r.dir), next.add(t, "apples"))
			wantAfterCrash(t, r.dir, next, b)
		})
	}
}

// TestIdleRoundDoesNotRotate checks that a restart finds the active file after a round without batches. A rotation would give
// both headers the same batch number.
func TestIdleRoundDoesNotRotate(t *testing.T) {
	dir, restarted := t.TempDir(), t.TempDir()
	first, second := newBasket(), newBasket()
	s := open(t, dir)
	round(t, s)
	commit(t, s, first.add(t, "apples"))

	copyDatabase(t, restarted, dir)
	commit(t, open(t, restarted), second.add(t, "apples"))
	wantAfterCrash(t, restarted, first, second)
}
