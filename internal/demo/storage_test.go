package demo

import (
	"errors"
	"testing"

	"cartd/cart/sqlite"
)

func TestKilledStoreRejectsWrites(t *testing.T) {
	inner, err := sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()
	store := new(killableStore)
	store.wrap(inner)
	if err := store.PutPurgeTimers(t.Context(), []byte("before")); err != nil {
		t.Fatal(err)
	}
	store.dead.Store(true)
	if err := store.Commit(t.Context(), nil); !errors.Is(err, errDead) {
		t.Errorf("Commit: got %v, want %v", err, errDead)
	}
	if err := store.PutPurgeTimers(t.Context(), []byte("after")); !errors.Is(err, errDead) {
		t.Errorf("PutPurgeTimers: got %v, want %v", err, errDead)
	}
	if got, err := store.PurgeTimers(t.Context()); err != nil || string(got) != "before" {
		t.Errorf(`PurgeTimers: got %q, %v; want "before"`, got, err)
	}
}
