package customerkey

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/retry"
)

const (
	cartsPerPage    = 32
	usualErasures   = 3 // erasures per customer to try after the first page; each costs one hash per cart
	maxInspectDelay = 10 * time.Second
)

// Inspect searches the store for a customer cart that was created with this key. It reports whether the question is
// settled, which means that it found such a cart or that the store has no customer carts. After one complete search
// without a match, later calls read only the newest page.
//
// Inspect must not be called concurrently.
func (g *Guard) Inspect(ctx context.Context, db store.Lister) bool {
	q := store.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: cartsPerPage}
	found := noCarts
	for erasures := rules.MaxErasures; ; erasures = usualErasures {
		page, next, err := db.List(ctx, q)
		if err != nil {
			return false // the store's status reports the error
		}
		if slices.ContainsFunc(page, func(c store.Listed) bool { return g.derived(c, erasures) }) {
			found = ownCarts
		} else if len(page) > 0 {
			found = foreignCarts
		}
		if len(page) > 0 || next == nil {
			g.recordCarts(found)
			_ = g.review() // review logs the error
		}
		stillForeign := found == foreignCarts && g.searched
		done := found == ownCarts || next == nil || stillForeign
		if done {
			g.searched = true
			return found != foreignCarts
		}
		q.After = next
	}
}

// derived reports whether the id of c was derived from this key. The id also depends on how often the customer was
// erased, so it tries every count from 0 to erasures.
func (g *Guard) derived(c store.Listed, erasures int) bool {
	customer, _ := rules.CustomerOf(c.State)
	for number := range erasures + 1 {
		if g.key.CartID(customer, rules.CurrencyOf(c.State), number) == c.ID {
			return true
		}
	}
	return false
}

// KeepInspecting calls [Guard.Inspect] with exponential backoff until it returns true or ctx is done.
func (g *Guard) KeepInspecting(ctx context.Context, db store.Lister) {
	backoff := retry.Backoff{Min: time.Second, Max: maxInspectDelay}
	for !g.Inspect(ctx, db) {
		if !retry.Sleep(ctx, backoff.Next()) {
			return
		}
	}
}
