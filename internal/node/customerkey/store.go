package customerkey

import (
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

const (
	cartsPerPage = 32
	inspectAgain = 10 * time.Second
)

// Inspect looks for a cart in the store that the key made. It reports whether that is settled: there is one, or no customer's cart at all.
func (g *Guard) Inspect(ctx context.Context, store cart.Lister) bool {
	q := cart.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: cartsPerPage}
	for foreign := false; ; {
		page, next, err := store.List(ctx, q)
		if err != nil {
			return false // the status of the store tells why
		}
		own := slices.ContainsFunc(page, func(c cart.Listed) bool {
			_, made := g.key.Number(c.ID, c.State)
			return made
		})
		foreign = !own && (foreign || len(page) > 0)
		if len(page) > 0 || next == nil {
			g.witness(own, foreign)
			_ = g.review() // which logs it
		}
		if own || next == nil {
			return !foreign
		}
		q.After = next
	}
}

// KeepInspecting inspects the store until that is settled, or ctx is done.
func (g *Guard) KeepInspecting(ctx context.Context, store cart.Lister) {
	for pause := time.Second; !g.Inspect(ctx, store); pause = min(2*pause, inspectAgain) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}
