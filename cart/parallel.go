package cart

import (
	"cmp"
	"sync/atomic"
)

// width is how many carts one task works on at a time.
const width = 32

// sideBySide calls f with each number below n, several at a time, and returns when all have.
func (s *Service) sideBySide(n int, f func(i int)) { s.atATime(width, n, f) }

// atATime is sideBySide with a width of its own.
func (s *Service) atATime(width, n int, f func(i int)) {
	var next atomic.Int64
	workers := make([]chan struct{}, min(n, width))
	for w := range workers {
		workers[w] = make(chan struct{})
		s.scheduler.Go(func() {
			defer close(workers[w])
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				f(i - 1)
			}
		})
	}
	for _, done := range workers {
		s.scheduler.Wait(done, nil, nil)
	}
}

// collect returns what f makes of each of some things, side by side, and its first error.
func collect[T, R any](s *Service, things []T, f func(T) (R, error)) ([]R, error) {
	results, errs := make([]R, len(things)), make([]error, len(things))
	s.sideBySide(len(things), func(i int) { results[i], errs[i] = f(things[i]) })
	return results, cmp.Or(errs...)
}
