package customerkey

import (
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/base/retry"
)

const (
	cartsPerPage    = 32
	usualErasures   = 3 // of one customer; each costs a hash for every cart of another key
	maxInspectDelay = 10 * time.Second
)

// Inspect looks for a cart in the store that the key made. It reports whether that is settled: there is one, or no customer's cart at
// all. Once it has read all in vain, it looks at the newest only. One call runs at a time.
func (g *Guard) Inspect(ctx context.Context, store cart.Lister) bool {
	q := cart.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: cartsPerPage}
	for foreign, erasures := false, rules.MaxErasures; ; erasures = usualErasures {
		page, next, err := store.List(ctx, q)
		if err != nil {
			return false // the status of the store tells why
		}
		own := slices.ContainsFunc(page, func(c cart.Listed) bool { return g.derived(c, erasures) })
		foreign = !own && (foreign || len(page) > 0)
		if len(page) > 0 || next == nil {
			g.recordCarts(own, foreign)
			_ = g.review() // which logs it
		}
		if own || next == nil || foreign && g.searched {
			g.searched = true
			return !foreign
		}
		q.After = next
	}
}

// made reports whether the key made a cart, if its customer was erased no more than so many times.
func (g *Guard) derived(c cart.Listed, erasures int) bool {
	customer, _ := rules.CustomerOf(c.State)
	for number := range erasures + 1 {
		if g.key.CartID(customer, rules.CurrencyOf(c.State), number) == c.ID {
			return true
		}
	}
	return false
}

// KeepInspecting inspects the store until that is settled, or ctx is done.
func (g *Guard) KeepInspecting(ctx context.Context, store cart.Lister) {
	backoff := retry.Backoff{Min: time.Second, Max: maxInspectDelay}
	for !g.Inspect(ctx, store) {
		if !retry.Sleep(ctx, backoff.Next()) {
			return
		}
	}
}
