package offheap

import "sync/atomic"

// minMapped is the smallest block size that is mapped. Smaller blocks stay on the heap, which needs neither whole pages
// nor a system call.
const minMapped = 8 << 10

var mapped atomic.Int64

// Mapped returns how many bytes the process has mapped for its tables and logs.
func Mapped() int64 { return mapped.Load() }

// block is a zeroed piece of memory. Mapped pages use no physical memory until they are written.
type block struct {
	bytes  []byte
	mapped bool
}

func allocate(size int) block {
	if size >= minMapped {
		if b, err := mapMemory(size); err == nil { // on failure use the heap: the process may only have run out of mappings
			mapped.Add(int64(size))
			return block{b, true}
		}
	}
	return block{bytes: make([]byte, size)}
}

func (b block) free() {
	if b.mapped {
		mapped.Add(-int64(len(b.bytes)))
		unmapMemory(b.bytes)
	}
}
