// Package cart implements the cart service of one node. A [Service] keeps carts in memory, decides when a write is
// durable, and saves it. It uses storage only through [store.Store] and other nodes only through [Replicator]. Package
// [rules] defines the effect of each command.
//
// # Layers
//
// This package serves requests: credentials, prices, responses, and the order of a request's steps. It also creates the
// other layers and connects them (jobs.go). They are in the directory internal, and imports point only down:
//
//   - Jobs (repair, purge, failover, customer, pull, audit) do background work. Each declares the few methods that it needs,
//     and sees no [Service], no cart's lock and no other job.
//   - Package resident owns the carts in memory and all their locks. Only this package imports it.
//   - Support packages (source, flush, commit, lease, clock, sched, latency) hold no carts.
//
// The section "Inside the cart service" of docs/architecture.md says where a new line belongs.
//
// # Writes
//
// [Service.Execute] applies a [Request] in these steps:
//
//  1. It loads the cart unless it is resident. Concurrent requests share one load. Each load gets a new replica id.
//  2. It authorizes the caller, and waits until the cart includes the client's context.
//  3. It takes the cart's write lock. Reads and commits continue meanwhile.
//  4. It applies the commands to the cart's latest state, skipping any that were already executed. They yield one
//     delta. If one command is rejected, nothing changes.
//  5. It waits until that change is durable, and returns the resulting state.
//
// With a [LiveCatalog], step 4 uses only the cache. If that is not enough, the result is discarded, the write lock is
// released, and the steps are repeated after a lookup. Replays and unauthorized requests therefore never call the shop.
//
// Readers and followers ([Service.Follow]) see only durable states. A rejection or a replay also waits until the state
// that it observed is durable, so no client learns of a write that can still be lost.
//
// On a standalone node, a write is safe once a group commit has saved it. While the store is unavailable, waiting
// writes fail with [rules.NotDurable], new ones are rejected before they change anything, and the commit is retried.
// After any other store error the Service stops acknowledging writes and closes [Service.Failed].
//
// # Standalone nodes on one database
//
// With [Options.Shared], several standalone nodes may run at once. A node that is alone holds a lease ([store.Leases])
// and serves carts from memory. Otherwise it reads a cart from the store for every request, and polls the store for
// the carts that have followers. No node acknowledges a write while another holds the lease.
//
// A standalone node writes, follows and trims the [store.ChangeLog] as a node of a cluster does. It thereby
// notices a rollback of the store, and saves its resident carts and the recent erasures again.
//
// # Clusters
//
// With a [Replicator], a write is safe once [Options.Tolerate] peers hold it, even if the database is down.
//
//   - The delta goes to the cart's owners ([Service.Deliver]). Each joins it, or keeps it as a fragment if the cart is
//     not in memory, and holds it until it is saved.
//   - Without a write quorum after 20 ms, the change is also committed to the database, which makes it safe too. After
//     450 ms without either, or 2 s if enough peers are linked, the request fails with [rules.NotDurable]. The change
//     stays pending, and may still become safe.
//   - The first owner saves safe changes in its next round, and sends the others a watermark ([Service.Mark]). They
//     save the cart if it does not, and sooner if a holder is lost.
//   - Anti-entropy recovers lost messages. With a [store.ChangeLog], nodes exchange only unsaved changes
//     ([Service.UnsavedDigests]), find saved ones in the log, and pull those of remote regions from their logs
//     ([Service.Answer]). Otherwise they index all carts, compare digests and exchange whole states ([Service.Digests],
//     [Service.Vector], [Service.Compare], [Service.State]).
//   - Each cart belongs to one of 4,096 slots. [Service.Keep] sets the slots that this node owns.
//
// If each node has a local store ([Options.Shared] is nil), changes are saved immediately, but only peers can make
// them safe. After a restart, a node serves stored carts only once it is in sync with a write quorum.
//
// # Memory and expiry
//
// A cart that is not in use becomes idle: only its encoding is kept, outside the Go heap. Above [Options.Memory], the
// least recently used clean carts are evicted. If carts with unsaved changes alone exceed the budget, requests for other
// carts fail with [rules.ServiceOverCapacity].
//
// Requests for an expired cart fail with [rules.Expired]. It is deleted [rules.TimeToPurge] later.
package cart
