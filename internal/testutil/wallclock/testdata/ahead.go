package main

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

// clockAhead is called by time.Now, also on the scheduler's stack: it must not block, allocate or make a system call.
//
//go:linkname clockAhead time.ahead
func clockAhead() int64 {
	if wall == nil { // other packages are initialised first
		return 0
	}
	return atomic.LoadInt64(wall)
}
