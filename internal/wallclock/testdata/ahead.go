package time

import (
	"sync/atomic"
	"syscall"
	"unsafe"
)

// wall has by how many seconds the clock on the wall is ahead: what the file says that the process was given, if it was,
// from moment to moment.
var wall = func() *int64 {
	path, _ := syscall.Getenv("WALL_CLOCK")
	if path == "" {
		return new(int64)
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		panic("open " + path + ": " + err.Error())
	}
	b, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic("map " + path + ": " + err.Error())
	}
	return (*int64)(unsafe.Pointer(unsafe.SliceData(b)))
}()

func ahead() int64 { return atomic.LoadInt64(wall) }
