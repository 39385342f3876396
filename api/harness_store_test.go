package api

import (
	"cartd/cart"
	"cartd/cart/storetest/memstore"
)

// shareStore replaces the local store of a shop with a shared one.
func shareStore(_ *Options, o *cart.Options) {
	_ = o.Store.Close() // nothing was written to it
	db := memstore.New()
	o.Store, o.Shared = db, db
}
