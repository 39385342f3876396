//go:build unix

package offheap

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// mapMemory maps size bytes of anonymous memory. It avoids unix.Mmap, which tracks every mapping on the Go heap.
func mapMemory(size int) ([]byte, error) {
	p, err := unix.MmapPtr(-1, 0, nil, uintptr(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	return unsafe.Slice((*byte)(p), size), nil
}

func unmapMemory(b []byte) {
	if unix.MunmapPtr(unsafe.Pointer(&b[0]), uintptr(len(b))) != nil {
		_ = unix.Madvise(b, unix.MADV_DONTNEED) // splitting the mapping would exceed the limit, but the pages can still be freed
	}
}
