// Package commit implements group commit for the cart service.
//
// Callers enqueue an [Item] that has unsaved changes. A single goroutine, [Committer.Run], takes all items that were
// queued during the previous commit and saves them in one transaction, so the cost of a sync is shared among them. An
// item is asked for its changes only when the batch is built, which lets several writes to a cart share one change.
//
// Items for which no request waits are deferred, and committed in rounds; see [Committer.Defer]. A round is split into
// parts, so that an enqueued item, which is urgent, waits for one part at most.
//
// A commit can fail in three ways:
//
//   - The store is unavailable. The committer is stalled, and retries the same batch with backoff until it succeeds.
//   - The store rejects some carts and saves the rest. Those items are quarantined until [Committer.RetryQuarantined].
//   - Any other error leaves the disk in an unknown state. The committer fails permanently.
//
// The committer never holds its lock while it calls an item or the store, except for [Item.CartID]. Callers may
// therefore hold their own locks when they call it.
package commit
