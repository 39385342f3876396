package store

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// ReviewQueues is the part of a [Store] that keeps durable queues of the carts that need background work. The store adds
// the [Reviews] of each snapshot in the transaction that writes the snapshot.
type ReviewQueues interface {
	// Queued returns up to limit entries whose keys are greater than after, in key order. A short result marks the end.
	// A store that writes snapshots in the background returns a commit's entries only once it has done so.
	Queued(ctx context.Context, q Queue, after int64, limit int) ([]QueueEntry, error)

	// Enqueue durably adds an entry for each cart. After an error, it may have added them.
	Enqueue(ctx context.Context, q Queue, ids []rules.ID) error

	// Dequeue removes the given entries, if they still exist. Other entries of the same carts remain.
	Dequeue(ctx context.Context, q Queue, entries []QueueEntry) error

	// Enqueued returns a number that grows after this process has added entries to q. It does no I/O.
	Enqueued(q Queue) int64

	// Reviewable returns the ids in (after, last] of the stored customer carts and merged carts, in any order. It may
	// return other carts too. The caller must choose a range with few carts.
	Reviewable(ctx context.Context, after, last rules.ID) ([]rules.ID, error)
}

// Queue names one of the [ReviewQueues]. The values are stored, so they must never change.
type Queue uint8

const (
	// CustomerQueue holds the merged carts that may have late writes, and the carts whose customer may be erased.
	CustomerQueue Queue = 0
	// ErasureQueue holds the erased carts and erasure markers whose personal data the ledger may still have.
	ErasureQueue Queue = 1

	// Queues is the number of queues.
	Queues = 2
)

// QueueEntry is an entry of a [Queue]. A cart gets a further entry each time it is enqueued, so removing the entry that
// a review started from cannot drop a later change.
type QueueEntry struct {
	Key int64 // positive, never reused, and in no particular order
	ID  rules.ID
}

// Review is a cart to be added to a queue.
type Review struct {
	Queue Queue
	ID    rules.ID
}

// Reviews returns what a store must enqueue when it replaces a cart's snapshot before with after. before is nil if there
// was no usable snapshot. The result is nil for an ordinary write.
func Reviews(id rules.ID, before, after *crdt.State) []Review {
	if after.Erased {
		reviews := []Review{{ErasureQueue, id}}
		if before != nil { // the erasing node may not have known all merged carts, and the tombstone does not list them
			for _, guest := range rules.Guests(before, time.Time{}) {
				reviews = append(reviews, Review{CustomerQueue, guest})
			}
		}
		return reviews
	}
	_, merged := rules.MergedInto(after)
	isCustomerCart := func(s *crdt.State) bool { return s != nil && rules.KindOf(s) == rules.CustomerCart }
	becomesCustomerCart := isCustomerCart(after) && !isCustomerCart(before)
	if merged || becomesCustomerCart {
		return []Review{{CustomerQueue, id}}
	}
	return nil
}
