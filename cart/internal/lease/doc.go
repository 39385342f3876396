// Package lease lets standalone nodes share a database without talking to each other.
//
// It maintains one invariant: a node trusts the carts in its memory only while it holds the lease, and no other node
// acknowledges a write during that time. A node without the lease reads the store for every request.
//
// # Protocol
//
// The store keeps one record, which names the last heartbeat of any node and the heartbeat that last renewed the lease.
// Each node replaces it once a second by compare-and-set, so it notices every other node that has written in between.
//
//   - A node takes the lease once its heartbeats have been the only ones for [Duration]. It does so immediately if it
//     starts on a vacant record, which a holder leaves when it stops.
//   - The holder gives the lease up as soon as it finds another node's heartbeat.
//   - Another node removes the lease once it has not been renewed for [Duration], because its holder is then dead,
//     paused or cut off.
//   - A heartbeat that leaves no other node's lease in the record admits its node, which may then acknowledge writes.
//
// A node relies on its lease and its admission for less than [Duration], counted from before it sent the heartbeat.
// Others count the full time from after they saw it. Clocks therefore need not agree, but they must keep running. No
// state is tied to a connection, so poolers and reconnects make no difference. A node that finds the record rolled back
// by a failover restarts its waits.
//
// # Stamps
//
// Every read of the store gets a stamp from a counter. A copy of a cart is current if its stamp is at least
// [Keeper.Required]. That is the stamp at which this node's term as the holder began or, without the lease, one that no
// read has yet.
//
// # Unannounced writers
//
// cartd restore sends no heartbeats. If the store has carts but no record, or a cart changes under the lease, the
// holder is wary for [WaryTime]: it reads the store for every request, as if it had no lease.
//
// # Regions
//
// The nodes of a region send no heartbeats either, so a standalone node on their store is a mistake. Each of them runs a
// [Watcher], which reads the record. If it finds new heartbeats, it adds a mark that the standalone nodes see at their next
// heartbeat. The mark changes nothing else in the record.
package lease
