package store

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// ChangeLog is the part of a [Shared] store that records which carts each commit changed. Nodes and remote regions read
// the log to find the changes that they lack. Without it, a node of a cluster indexes and scans all stored carts instead.
type ChangeLog interface {
	Bookmarker
	ChangeReader

	// EnableLog makes later calls of Commit log the snapshots that they write, in the same transaction. It does no I/O.
	EnableLog()

	// Erasures returns the carts that were erased within [ErasureLogAge], a page of about limit at a time. after is
	// empty for the first page, and next is empty after the last.
	Erasures(ctx context.Context, after LogPosition, limit int) (ids []rules.ID, next LogPosition, err error)

	// TrimLog deletes the entries that are older than age, except for the newest commit's, and the erasures that are
	// older than [ErasureLogAge]. It may be called by several nodes at once.
	TrimLog(ctx context.Context, age time.Duration) error

	// DropLog makes every existing position report a gap, because some node has committed without logging. It keeps the
	// erasures and the bookmarks.
	DropLog(ctx context.Context) error

	// RegionsNote returns the note in which the store's region records the remote regions that may read the log, or nil.
	// It is a JSON object that lists them under "others".
	RegionsNote(ctx context.Context) ([]byte, error)

	// VersionsOf is like [Carts.Versions] for the given carts, in any order.
	VersionsOf(ctx context.Context, ids []rules.ID) ([]StoredVersion, error)
}

// ChangeReader is the part of a [Store] that the feed of changed carts reads. A [Shared] store has entries only after
// [ChangeLog.EnableLog]. A local store has them from its first call of Changes on, may omit their versions, and may end a page
// within a commit.
type ChangeReader interface {
	// Changes returns the entries that after does not cover. It skips none, in whatever order transactions commit, and
	// whatever the clocks do. A page ends with the commit that brings it to limit entries. If after is empty or cannot
	// be continued, the page reports a gap. after may come from another region or a client, so it must be validated.
	Changes(ctx context.Context, after LogPosition, limit int) (LogPage, error)

	// States returns the stored states of the first of the given carts: at least one, and no further ones once their
	// encodings add up to maxBytes. The state of a cart that has no usable snapshot is nil.
	States(ctx context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error)
}

// ErasureLogAge is how long a [ChangeLog] lists an erasure, so that nodes can repeat it after a restore. It is the
// longest period for point-in-time recovery at the common providers.
const ErasureLogAge = 35 * 24 * time.Hour

// LogPosition says which entries of a [ChangeLog] a reader has seen. It is opaque, at most [MaxLogPosition] bytes long,
// and valid at every node of that store, also after a restart, a failover or a restore.
type LogPosition []byte

// MaxLogPosition is the maximum length of a [LogPosition].
const MaxLogPosition = 16 << 10

// LogPage is a result of [ChangeReader.Changes].
type LogPage struct {
	Changes []StoredVersion // a cart may occur several times; its last entry is usually, but not always, the newest
	Next    LogPosition
	More    bool  // further entries may be available at once
	Server  int64 // the same at every node, until the store may have lost commits, as in a restart, a failover or a restore

	// Gap means that entries may have been missed, because they were trimmed or the log was replaced. Changes is then
	// empty, and Next is the end of the log. A reader must compare all its carts after receiving Next.
	Gap bool
	// Rewound means that the store has lost a commit that the position covered, as after a restore. No entry that it
	// still has is skipped.
	Rewound bool
}
