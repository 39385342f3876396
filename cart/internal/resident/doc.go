// Package resident owns the carts that a node has in memory, and all their locks. A [Table] loads carts, tracks each change
// until it is durable and saved, joins the peers' changes, and evicts what is not needed. These stay in one package because they
// change together under one lock.
//
// Only package cart imports this one. It knows nothing of credentials, prices, responses or jobs. Code belongs here only if it
// needs a field of a cart or a shard. The exported names are listed in testdata/exported.txt, so that each addition is a decision.
//
// # Callers
//
//   - A request gets a locked [Cart] from [Table.Acquire]. A write then calls [Cart.WriteExclusively], and within it [Cart.Edit]
//     and [Cart.Append]; then [Cart.Await] and [Cart.Unlock].
//   - The replicator's calls arrive at [Table.Deliver], [Table.Mark] and the methods for anti-entropy.
//   - A job calls methods of the Table through an interface of its own. They take and return ids, versions and immutable
//     states, and never a *Cart. A job that works through all carts takes one of the [source.Shards] at a time.
//
// A job or request that only asks about a cart must not load or wake it. Give it a method of the Table that uses shard.peek or
// shard.awake.
//
// # Files
//
// load.go, refresh.go and reread.go read carts, search.go asks other copies for them, and look.go answers such requests;
// write.go, acknowledge.go, durability.go, zones.go, flush.go and save.go follow a change until it is saved;
// blocked.go handles the changes behind one that has failed, and capacity.go decides when memory allows no more writes;
// memory.go estimates sizes, makes carts idle and evicts them; watch.go notifies followers, which the shard tracks and which do not keep a
// cart in memory; peer.go, fragment.go, run.go and gaps.go take the peers' changes; reconcile.go and retain.go serve the jobs.
//
// # States of a cart
//
// An awake cart has three independent state machines, because requests, the committer and peers work on it
// concurrently:
//
//	phase      available ── a request takes the write lock ─▶ writing ── the last writer leaves ─▶ available
//	           available ── clean and unused ───────────────▶ evicted (or idle)
//
//	urgency    notQueued ── peers are slow or too few ──────▶ tentative
//	           either ───── due, requested or rejected ─────▶ required
//	           any ──────── the committer takes it ─────────▶ notQueued
//
//	freshness  current ──── it may lack changes ────────────▶ refreshing ── the store responds ──▶ current
//	           unread ───── in use, or the store is back ───▶ refreshing ── the store fails ─────▶ unread
//
// A cart is dirty while it has unsaved changes. It is clean if it is available, notQueued and current, all its changes
// are durable and saved, and no request is waiting for it.
//
// # Lock order
//
// A goroutine takes locks only in this order:
//
//  1. memory.mu (eviction), or a cart's display.mu (rendering)
//  2. Cart.mu
//  3. shard.mu
//  4. the locks of the flush queue, the committer, the clock and the [Observer]
//  5. the Replicator's locks
//
// A goroutine that holds a shard's lock may lock a cart only with TryLock, or if it has not published the cart
// yet. A cart's write lock is a queue within the Cart, not a mutex.
//
// A function whose name ends in Locked needs a lock held. Unless its comment says otherwise, that is the shard's lock
// for methods of shard and fragments, and the cart's lock for any other function that operates on a cart or
// one of its changes.
package resident
