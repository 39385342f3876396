package node

import (
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/store"
	"cartd/gossip"
	"cartd/gossip/replication"
)

// Hooks lets the demo and tests replace a node's network and scheduler, and wrap its parts. Each field may be nil.
// A store wrapper should implement [store.Wrapper], or it hides the capabilities of the store.
type Hooks struct {
	Network    gossip.Network
	Store      func(store.Store) store.Store
	Replicator func(*replication.Core) cart.Replicator
	Carts      func(replication.Carts) replication.Carts
	Scheduler  cart.Scheduler
	Ledger     checkout.Ledger // replaces the configured ledger; the node neither closes it nor sends its webhooks
}

// applyHook returns f(v), or v if f is nil.
func applyHook[T any](f func(T) T, v T) T {
	if f == nil {
		return v
	}
	return f(v)
}
