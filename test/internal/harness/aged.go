package harness

import (
	"crypto/rand"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/crdt"
)

// DueForPurge is an age at which a guest cart has been due for the purge for a day.
const DueForPurge = rules.TimeToLive + rules.TimeToPurge + 24*time.Hour

// AgedCart returns the states of a guest cart that got one unit at each of the given ages, which must descend.
func AgedCart(t testing.TB, ages ...time.Duration) (states []*crdt.State) {
	t.Helper()
	ctx, dir := t.Context(), t.TempDir()
	add := []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "TEE-RED"}, Quantity: 1}}}
	var id rules.ID
	var token rules.Token
	for i, age := range ages {
		db, err := sqlite.Open(ctx, dir, sqlite.Options{})
		NoError(t, err)
		service := cart.New(cart.Options{Store: db, Now: func() time.Time { return time.Now().Add(-age) }})
		var result cart.Result
		if i == 0 {
			id, token, result, err = service.Create(ctx, cart.Access{}, "EUR", add, store.Default)
		} else {
			result, err = service.Execute(ctx, &cart.Request{Cart: id, Access: cart.Access{Token: &token}, Steps: add})
		}
		NoError(t, service.Close(ctx))
		NoError(t, err)
		states = append(states, result.State)
	}
	return states
}

// Copies returns changes that store a state under n new ids.
func Copies(state *crdt.State, n int) []store.Change {
	changes := make([]store.Change, n)
	for i := range changes {
		changes[i].State = state
		rand.Read(changes[i].ID[:])
	}
	return changes
}
