package restore

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/crdt"
)

// storeWith returns a store in which the customer anna added units to a new cart the given number of days ago. The
// store is empty if units is 0.
func storeWith(t *testing.T, key *rules.CustomerKey, units int64, days int) store.Store {
	t.Helper()
	db, err := sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	if units == 0 {
		return db
	}
	blank := rules.Blank("anna", "EUR", time.Now().AddDate(0, 0, -days))
	event := crdt.Event{Replica: crdt.ReplicaID(rand.Uint64()), At: blank.Lifetime.Created}
	d := event.Add(new(crdt.State), "TEE", units)
	d.Lifetime = blank.Lifetime
	for _, r := range blank.Registers {
		event.Write(d, r.Name, r.Value, false)
	}
	if err := db.Commit(t.Context(), []store.Change{{ID: key.CartID("anna", "EUR", 0), State: &d.State}}); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestExpiredLinesOfACustomerDoNotComeBack(t *testing.T) {
	key, other := &rules.CustomerKey{1}, &rules.CustomerKey{2}
	for name, test := range map[string]struct {
		from, into store.Store
		want       int64
	}{
		"long ago":                          {storeWith(t, key, 1, 98), storeWith(t, key, 0, 0), 0},
		"not yet":                           {storeWith(t, key, 1, 89), storeWith(t, key, 20, 0), 21},
		"in the backup":                     {storeWith(t, key, 1, 92), storeWith(t, key, 20, 0), 20},
		"in the store":                      {storeWith(t, key, 1, 0), storeWith(t, key, 20, 92), 1},
		"in the rekeyed cart":               {storeWith(t, key, 1, 0), storeWith(t, other, 20, 92), 1},
		"in the target of the rekeyed cart": {storeWith(t, key, 1, 92), storeWith(t, other, 20, 0), 20},
	} {
		r := restoration{from: test.from, into: test.into, now: time.Now(), log: slog.New(slog.DiscardHandler)}
		if err := r.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := r.rekey(t.Context(), key); err != nil {
			t.Fatal(err)
		}
		state, err := r.stored(t.Context(), key.CartID("anna", "EUR", 0))
		if err != nil {
			t.Fatal(err)
		}
		if got := (crdt.Event{}).Quantity(state, "TEE"); got != test.want {
			t.Errorf("expired %s: got %d units, want %d", name, got, test.want)
		}
	}
}
