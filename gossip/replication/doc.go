// Package replication is the state machine that keeps the copies of carts equal: it decides what to send, to keep and to
// repair, and with whom. Frames, ticks and members come into a [Core]; frames and calls of [Carts] go out. It moves
// payloads keyed by cart id, and knows nothing of what is in them.
//
// It does no I/O, starts no goroutine, and has no clock and no randomness but those of its [CoreOptions]. So package gossip
// drives it over a network, and the simulation drives the same code from a seed.
//
// # The way of a change (replicate.go, send.go, receive.go)
//
//   - Replicate puts the delta of a change into the outbox of each peer that owns the cart.
//   - Next makes one frame of what has gathered there: at once when the link is idle, otherwise at 64 KiB or after 1 ms.
//   - At the peer, Receive hands each delta to its Carts, which hold it from then on or refuse it, and acknowledges the frame.
//   - The acknowledgement calls back whoever replicated the change: one more process holds it.
//
// An outbox is bounded. What overflows is dropped and left to repair, which is what makes every loss harmless.
//
// # Slots (placement.go, handover.go, forward.go)
//
// A cart is in one of [Slots] slots. A slot is owned by a few sites, which are gossip addresses: by those that win it by
// rendezvous hashing, in distinct zones where there are any. A site is out when its process drains, or has been lost for
// 30 s. What a node has of a slot that it does not own, it keeps until it has handed it over to all owners. Nodes may
// disagree on who owns a slot: what was acknowledged is held by enough nodes, whoever they are.
//
// # Repair (repair*.go, outage.go)
//
// Two nodes exchange a digest of each slot that both own, or that one hands over to the other; for the slots that differ,
// the version of each cart; for the carts that differ, their version vectors; and then the states that one of them lacks.
// During an outage of the database they exchange only what it lacks.
//
// # Remote regions (region*.go, bridge*.go)
//
// Each region elects two bridges, which have links with those of other regions and advertise the routes to them. What is
// durable in a region goes, in an envelope that the bridges relay, to the owners of the cart in the others. The leader of a
// slot, which is its first live owner, repairs it with the leader in each remote region.
//
// # What all nodes know (upgrade.go, announcements.go)
//
// Adverts also tell which version the members of a region know, and the few bytes that each of them announces. Both stay known
// of a region that is cut off.
package replication
