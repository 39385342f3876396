// Package flush decides when a cluster saves the changes that peers hold in memory, and when it escalates a change that does
// not become safe. It holds only ids, times and opaque changes; package resident acts on them.
//
// Saves happen in rounds. A pause after a cart has become dirty, its first owner saves it together with all others that have
// become dirty since. A further owner includes a cart in one of its rounds only if the cart is still dirty a few pauses later.
//
// The pause is [RoundEvery], unless a round takes longer than that; see [Queue.AdaptPause]. The number and the latency of
// commits do not count as load, because a longer pause reduces neither the latency nor the urgent commits. If those are frequent,
// each takes a few carts along, so that no large round is left to delay them; see [Queue.EarlyRound].
//
// All times are in elapsed nanoseconds. A [Queue] releases its lock while it performs a step or asks for a rank, so the
// steps may take a cart's lock, and callers may hold one.
package flush
