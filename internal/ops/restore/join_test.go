package restore

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"cartd/cart"
	"cartd/crdt"
)

// flakyStore fails a given number of commits, and then accepts all carts except one.
type flakyStore struct {
	cart.Store
	failures  int
	rejects   cart.ID
	committed int
}

func (r *flakyStore) Commit(_ context.Context, changes []cart.Change) error {
	if r.failures > 0 {
		r.failures--
		return cart.ErrNoRoom
	}
	r.committed += len(changes)
	for _, c := range changes {
		if c.ID == r.rejects {
			r.committed--
			return cart.RefusedError{Carts: map[cart.ID]error{c.ID: errors.New("locked")}}
		}
	}
	return nil
}

// A restore must retry while the database is unavailable, and must report but continue past a rejected cart.
func TestRestoreRetriesAndSkipsRejectedCarts(t *testing.T) {
	into := &flakyStore{failures: commitAttempts - 1, rejects: cart.NewID()}
	r := restoration{into: into, log: slog.New(slog.DiscardHandler)}
	for range 2 {
		for _, id := range []cart.ID{cart.NewID(), into.rejects, cart.NewID()} {
			if err := r.add(t.Context(), cart.Change{ID: id, State: new(crdt.State)}, 1); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.commit(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.skippedError("a backup"); into.committed != 4 || err == nil || !strings.Contains(err.Error(), "2 carts were rejected") {
		t.Errorf("got %d committed carts and error %v, want 4 committed and 2 rejected", into.committed, err)
	}
	into.failures = commitAttempts
	if err := r.commit(t.Context()); !errors.Is(err, cart.ErrNoRoom) {
		t.Errorf("got %v, want cart.ErrNoRoom", err)
	}
}
