package store

import "context"

// Bookmarker is the part of a [Store] that keeps the progress of background work beside the carts, so that a failover or a
// restore takes both back together.
type Bookmarker interface {
	// Bookmark returns the bookmark with the given name. Its value is nil if there is none.
	Bookmark(ctx context.Context, name string) (Bookmark, error)

	// SwapBookmark replaces the value of old, or deletes it if value is nil, and returns the new bookmark. It does
	// nothing and returns false if the stored value differs from old's, or if the server has changed since old was
	// read: the new server may lack the work that value records. After an error, it may have been replaced.
	SwapBookmark(ctx context.Context, old Bookmark, value []byte) (next Bookmark, swapped bool, err error)
}

// Bookmark is a small named value that is opaque to the store.
type Bookmark struct {
	Name   string
	Value  []byte
	Server int64 // identifies the run of the server from which the bookmark was read
}
