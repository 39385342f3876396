package restore

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// flakyStore fails a given number of commits, and then accepts all carts except one.
type flakyStore struct {
	store.Store
	failures  int
	rejects   rules.ID
	committed int
}

func (r *flakyStore) Commit(_ context.Context, changes []store.Change) error {
	if r.failures > 0 {
		r.failures--
		return store.ErrUnavailable
	}
	r.committed += len(changes)
	for _, c := range changes {
		if c.ID == r.rejects {
			r.committed--
			return store.RefusedError{Carts: map[rules.ID]error{c.ID: errors.New("locked")}}
		}
	}
	return nil
}

// A restore must retry while the database is unavailable, and must report but continue past a rejected cart.
func TestRestoreRetriesAndSkipsRejectedCarts(t *testing.T) {
	into := &flakyStore{failures: commitAttempts - 1, rejects: rules.NewID()}
	r := restoration{into: into, log: slog.New(slog.DiscardHandler)}
	for range 2 {
		for _, id := range []rules.ID{rules.NewID(), into.rejects, rules.NewID()} {
			if err := r.add(t.Context(), store.Change{ID: id, State: new(crdt.State)}, 1); err != nil {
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
	if err := r.commit(t.Context()); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("got %v, want store.ErrUnavailable", err)
	}
}
