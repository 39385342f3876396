package offheap

import (
	"runtime"
	"testing"

	"github.com/prometheus/procfs"
)

func TestMemoryIsOffHeapAndReleased(t *testing.T) {
	usage := func() (heap, resident int) {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		self, err := procfs.Self()
		if err != nil {
			t.Fatal(err)
		}
		stat, err := self.Stat()
		if err != nil {
			t.Fatal(err)
		}
		return int(m.HeapAlloc), stat.ResidentMemory()
	}
	const entries, size = 1 << 15, 64 << 20
	value := make([]byte, size/entries)
	heapBefore, before := usage()
	var log Log
	for i := range entries {
		log.Put(keyOf(i), value)
	}
	heap, full := usage()
	log.Clear()
	if _, after := usage(); heap-heapBefore > size/100 || full-before > size*3/2 || full-after < size*3/4 {
		t.Errorf("for %d bytes the heap grew by %d and the process by %d, which then shrank by %d", size, heap-heapBefore, full-before, full-after)
	}
}
