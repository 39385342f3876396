// Package flush decides when a cluster saves the changes that peers hold in memory, and when it escalates a change that does
// not become safe. It holds only ids, times and opaque changes; package resident acts on them.
//
// Saves happen in rounds. [RoundEvery] after a cart has become dirty, its first owner saves it together with all others that
// have become dirty since. The interval is fixed: if a round takes longer, the committer joins the rounds that have
// accumulated, so a slow database gets fewer and larger commits, and only for as long as it is slow.
//
// A further owner includes a cart in one of its rounds only if the cart is still dirty a few pauses later. The pause grows
// while this node's own rounds are late, because those of its peers then probably are too; see [Queue.AdaptPause].
//
// All times are in elapsed nanoseconds. A [Queue] releases its lock while it performs a step or asks for a rank, so the
// steps may take a cart's lock, and callers may hold one.
package flush
