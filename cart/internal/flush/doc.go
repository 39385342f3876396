// Package flush decides when a cluster saves the changes that peers hold in memory, and when it escalates a change that does
// not become safe. It holds only ids, times and opaque changes; package resident acts on them.
//
// [Queue.AdaptPause] keeps the pause before a save between [MinPause] and [MaxPause], by the share of time that commits take.
//
// All times are in elapsed nanoseconds. A [Queue] releases its lock while it performs a step or asks for a rank, so the
// steps may take a cart's lock, and callers may hold one.
package flush
