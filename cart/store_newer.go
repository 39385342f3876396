package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
)

// This file is for carts that a later release has stored in a form that this one cannot decode. A node holds and saves
// what it gets of them, but shows them to no client: a part would be missing.

var errNewerCart = &rules.Error{Reason: rules.Unavailable, Detail: "the cart was stored by a newer release than this node runs", Err: store.ErrNewer}

// isNewer reports whether the store has found a cart in memory to be newer. Of an erased one no part is missing. r.mu is locked.
func (r *resident) isNewerLocked() bool {
	return !r.latest.Erased && r.service.storeCaps.Newer(r.id)
}
