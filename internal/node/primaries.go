package node

import (
	"slices"

	"cartd/cart/postgres"
	"cartd/cart/store"
	"cartd/internal/engine/primary"
	"cartd/internal/ops/status"
)

// secondPrimaries returns the writable servers beside those of the carts and the ledger. It lists each server once.
func (n *Node) secondPrimaries() (all []status.SecondPrimary) {
	var rivals []primary.Rival
	if db, ok := store.As[*postgres.Store](n.store); ok {
		rivals = db.Rivals()
	}
	if n.sales.ledger != nil {
		rivals = append(rivals, n.sales.ledger.Rivals()...)
	}
	for _, r := range rivals {
		listed := slices.ContainsFunc(all, func(p status.SecondPrimary) bool { return p.Server == r.Host })
		if !listed {
			all = append(all, status.SecondPrimary{Server: r.Host, InUse: r.InUse, Unused: r.Unused})
		}
	}
	return all
}
