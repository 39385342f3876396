// Package flush decides when a cluster saves the changes that peers hold in memory, and when it escalates a change that does
// not become safe. It holds only ids, times and opaque changes; package resident acts on them.
//
// All times are in elapsed nanoseconds. No lock of this package is held during a callback, so callers may hold their own.
package flush
