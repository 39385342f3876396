package testutil

import "runtime"

// Goroutines returns the number of goroutines that exist. Unlike [runtime.NumGoroutine], it never includes goroutines
// that have ended, which that function counts while the garbage collector frees their stacks.
func Goroutines() int {
	// A profile stops the world before it counts, unless it has no room at all.
	n, _ := runtime.GoroutineProfile(make([]runtime.StackRecord, 1))
	return n
}
