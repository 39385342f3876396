// Package offheap provides containers that hold millions of entries without garbage collection overhead: a [Table] of
// integers and a [Log] of byte strings, both with 16-byte keys. They contain no pointers. Beyond a few kilobytes they
// use memory mapped from the operating system, which the collector neither scans nor counts toward its heap target.
//
// The zero value of each container is empty and ready to use. The containers are not safe for concurrent use. Call
// Clear to release their memory, because the collector never does. Resizing copies all entries, so callers that need
// short pauses should shard their keys over many containers.
package offheap

// Key identifies an entry. Keys are hashed without a secret seed, so that runs are reproducible. An adversary must
// therefore not be able to choose them.
type Key = [16]byte
