// Package replication implements the state machine that keeps the copies of carts consistent between nodes. It decides
// what to send, keep and repair, and with which peers. A [Core] takes frames, ticks and membership changes as input,
// and produces frames and calls to [Carts]. It treats payloads as opaque bytes, keyed by cart id.
//
// The package does no I/O and starts no goroutines. Its only clocks and randomness come from [CoreOptions]. Package
// gossip can therefore drive it over a network, while the simulation drives the same code deterministically from a
// seed.
//
// # Replicating a change (replicate.go, send.go, receive.go)
//
//   - [Core.Replicate] queues the change's delta in the outbox of each peer that owns the cart.
//   - [Core.Next] batches the queued items into a frame: immediately if the link is idle, otherwise at 64 KiB or after
//     1 ms.
//   - On the peer, [Core.Receive] passes each delta to Carts, which holds or rejects it, and then acknowledges the
//     frame.
//   - The acknowledgement invokes the callback that was given to Replicate, so the author can count the peer toward the
//     write quorum.
//
// Outboxes are bounded and drop their backlog when they overflow. This is safe because repair recovers anything that is
// lost.
//
// # Placement (placement.go, handover.go, drain.go, claims.go, zones.go, forward.go)
//
// Each cart belongs to one of [Slots] slots. Rendezvous hashing assigns each slot to a few owners, in distinct zones if
// possible. Owners are sites, which are gossip addresses and outlive processes. A site loses its slots when its process
// drains or has been lost for 30 s.
//
// A node that has data in a slot that it does not own keeps the data until all owners have it. This handover is a form
// of hinted handoff. Nodes may safely disagree about a slot's owners, because any node counts toward a write quorum.
// Each node tells its peers which slots it owns or keeps, so that a fetch need not ask all of them.
//
// # Fetching a cart (fetch.go, fetch_responder.go)
//
// A node that lacks a cart, or cannot read its store, asks its peers and the leaders of the cart's slot in remote regions. A
// response says whether the cart is definitely absent, or merely could not be found.
//
// # Repair (repair*.go, outage.go)
//
// Repair is anti-entropy between two nodes. They exchange a digest of each slot that both own, or that one is handing
// over to the other. For slots that differ, they exchange the version of each cart. For carts that differ, they
// exchange version vectors, and finally the states that either side is missing. During a database outage, they exchange
// only unsaved changes.
//
// If all stores keep a change log (changelog.go), sessions always cover only unsaved changes. Each region's coordinator
// then pulls the saved changes of the other regions, by queries that are opaque to this package.
//
// # Remote regions (region*.go, bridge*.go)
//
// Each region elects two bridges, which link with the bridges of other regions. Bridges send adverts, which describe a
// region's members and the routes to it. Once a change is durable in its region, the bridges relay it in an envelope to
// the cart's owners in each remote region. A slot's leader, which is its first live owner, repairs the slot with the
// leader in each remote region.
//
// # Cluster-wide state (upgrade.go, announcements.go)
//
// Adverts also carry the wire version that all members of a region support, and the small values that its members
// announce. Nodes remember both while that region is unreachable.
package replication
