package store

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// ChangeLog is a shared [Store] that records which carts each commit changed. Nodes and remote regions read the log to
// find what they have missed. With other stores, a node of a cluster indexes and scans all stored carts instead.
type ChangeLog interface {
	Bookmarker

	// EnableLog makes later calls of Commit log the snapshots that they write, in the same transaction. It does no I/O.
	EnableLog()

	// Changes returns the entries that after does not cover. It skips none, in whatever order transactions commit, and
	// whatever the clocks do. A page ends with the commit that brings it to limit entries. If after is empty or cannot
	// be continued, the page reports a gap. after may come from another region, so it must be validated.
	Changes(ctx context.Context, after LogPosition, limit int) (LogPage, error)

	// Erasures returns the carts that were erased within [ErasureLogAge], a page of about limit at a time. after is
	// empty for the first page, and next is empty after the last.
	Erasures(ctx context.Context, after LogPosition, limit int) (ids []rules.ID, next LogPosition, err error)

	// TrimLog deletes the entries that are older than age, except for the newest commit's, and the erasures that are
	// older than [ErasureLogAge]. It may be called by several nodes at once.
	TrimLog(ctx context.Context, age time.Duration) error

	// VersionsOf is like [Store.Versions] for the given carts, in any order.
	VersionsOf(ctx context.Context, ids []rules.ID) ([]StoredVersion, error)

	// States returns the stored states of the first of the given carts: at least one, and no further ones once their
	// encodings add up to maxBytes. The state of a cart that has no usable snapshot is nil.
	States(ctx context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error)
}

// LogDropper is a [ChangeLog] that can be declared incomplete.
type LogDropper interface {
	// DropLog makes every existing position report a gap. It keeps the erasures and the bookmarks.
	DropLog(ctx context.Context) error
}

// ErasureLogAge is how long a [ChangeLog] lists an erasure, so that nodes can repeat it after a restore. It is the
// longest period for point-in-time recovery at the common providers.
const ErasureLogAge = 35 * 24 * time.Hour

// LogPosition says which entries of a [ChangeLog] a reader has seen. It is opaque, at most [MaxLogPosition] bytes long,
// and valid at every node of that store, also after a restart, a failover or a restore.
type LogPosition []byte

// MaxLogPosition is the maximum length of a [LogPosition].
const MaxLogPosition = 16 << 10

// LogPage is a result of [ChangeLog.Changes].
type LogPage struct {
	Changes []StoredVersion // a cart may occur several times; its last entry is usually, but not always, the newest
	Next    LogPosition
	More    bool // further entries may be available at once

	// Gap means that entries may have been missed, because they were trimmed or the log was replaced. Changes is then
	// empty, and Next is the end of the log. A reader must compare all its carts after receiving Next.
	Gap bool
	// Rewound means that the store has lost a commit that the position covered, as after a restore. No entry that it
	// still has is skipped.
	Rewound bool
}

// Bookmarker is a [Store] that keeps the progress of background work beside the carts, so that a failover or a restore
// takes both back together.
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
