// Package offheap has containers for millions of entries that cost the garbage collector nothing: a [Table] of numbers and a [Log]
// of byte strings, both by keys of 16 bytes. They hold no pointers, and beyond a few kilobytes they lie in memory that is mapped
// from the system, so they are neither scanned nor counted when the heap is allowed to double.
//
// Their zero values are empty. They are not safe for concurrent use, and their memory is given back by Clear, never by the collector.
// They grow and shrink by copying all that they hold, so callers that mind pauses spread their keys over many.
package offheap

// Key names an entry. Its hash has no secret, so that runs can be repeated: keys must not be of an adversary's choosing.
type Key = [16]byte
