package sqlite

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// beforeLabels reverts the table to 0.1.0's schema.
const beforeLabels = beforeEmails + `DROP INDEX carts_by_label; DROP INDEX carts_awaiting_label;
	ALTER TABLE carts DROP COLUMN kind; ALTER TABLE carts DROP COLUMN updated_at; ALTER TABLE carts DROP COLUMN labelled;`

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
	await(t, func() bool {
		carts, _, err := s.List(background, store.Query{Kind: kind, Limit: want + 1})
		if !errors.Is(err, store.ErrUnlisted) && (err != nil || len(carts) != want) {
			t.Fatalf("got %d carts of kind %d, want %d: %v", len(carts), kind, want, err)
		}
		return err == nil
	})
}

// TestRowsOfTheFirstRelease checks that 0.1.0's rows are listed, also if it has overwritten rows that had labels.
func TestRowsOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	const carts = 2 * labelsPerStep
	dir := t.TempDir()
	s, b, corrupted := open(t, dir), newBasket(), newBasket()
	commit(t, s, b.add(t, "apples"), corrupted.add(t, "pears"))
	commit(t, s, spread(testutil.Rand(t), *b.state, carts, time.Hour)...)
	closeStore(t, s)
	damageSnapshot(t, dir, corrupted.id)
	execute(t, dir, beforeLabels+"UPDATE journal SET seq = seq")
	closeStore(t, open(t, dir)) // interrupts the labeling
	s = open(t, dir)
	wantListed(t, s, rules.GuestCart, carts+1)
	closeStore(t, s)

	rewrite(t, dir, b)
	s = open(t, dir)
	wantListed(t, s, rules.GuestCart, carts)
	if n, err := s.Purge(background, crdt.TimestampAt(at)); n != 0 || err != nil {
		t.Errorf("purged %d, %v", n, err)
	}
	wantListed(t, s, rules.CustomerCart, 1)
}
