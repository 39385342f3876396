package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
)

// errNewerCart is the error for a cart that a later release stored in a format that this one cannot decode. The node
// still holds and saves changes to it, but shows it to no client, because part of it would be missing.

var errNewerCart = &rules.Error{Reason: rules.Unavailable, Detail: "the cart was stored by a newer release than this node runs", Err: store.ErrNewer}

// isNewerLocked reports whether the store has a version of r that only a later release can decode. A tombstone is
// complete regardless.
func (r *resident) isNewerLocked() bool {
	return !r.latest.Erased && r.service.storeCaps.Newer(r.id)
}
