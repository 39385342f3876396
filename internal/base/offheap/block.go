package offheap

import "sync/atomic"

// leastMapped keeps small blocks on the heap, where they need neither whole pages nor a system call.
const minMapped = 8 << 10

var mapped atomic.Int64

// Mapped returns how many bytes the process has mapped for its tables and logs.
func Mapped() int64 { return mapped.Load() }

// block is zeroed memory. Mapped pages take none until they are written to.
type block struct {
	bytes  []byte
	mapped bool
}

func allocate(size int) block {
	if size >= minMapped {
		if b, err := mapMemory(size); err == nil { // else the process may only be out of mappings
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
