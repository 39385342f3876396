package sched

import (
	"cmp"
	"sync/atomic"
)

// FanOut is the usual limit on how many carts one task works on concurrently.
const FanOut = 32

// ForEach calls f(0) to f(n-1) on at most limit goroutines, and returns when all calls have returned.
func ForEach(s Scheduler, limit, n int, f func(i int)) {
	var next atomic.Int64
	workers := make([]chan struct{}, min(n, limit))
	for w := range workers {
		workers[w] = make(chan struct{})
		s.Go(func() {
			defer close(workers[w])
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				f(i - 1)
			}
		})
	}
	for _, done := range workers {
		s.Wait(done, nil, nil)
	}
}

// Map calls f for every input on at most limit goroutines. It returns the results in the order of the inputs, and the
// first error in that order. An error does not stop the remaining calls.
func Map[T, R any](s Scheduler, limit int, inputs []T, f func(T) (R, error)) ([]R, error) {
	results, errs := make([]R, len(inputs)), make([]error, len(inputs))
	ForEach(s, limit, len(inputs), func(i int) { results[i], errs[i] = f(inputs[i]) })
	return results, cmp.Or(errs...)
}
