package main

import (
	"cartd/cart"
	"cartd/gossip"
)

// seams are where something may stand between a node and what is around it, as in a demonstration. Where they are nil
// there is nothing.
type seams struct {
	network    gossip.Network
	store      func(cart.Store) cart.Store
	replicator func(cart.Replicator) cart.Replicator
	carts      func(gossip.Carts) gossip.Carts
	scheduler  cart.Scheduler
}

// through returns what f puts in the place of v, or v.
func through[T any](f func(T) T, v T) T {
	if f == nil {
		return v
	}
	return f(v)
}
