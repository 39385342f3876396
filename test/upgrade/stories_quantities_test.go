//go:build release

package upgrade

import (
	"crypto/rand"
	"slices"
	"sync"

	"cartd/test/internal/harness"
)

// staleDecrementCountsOnce has a tab decrement a line without having seen another tab's set. The next release must keep that
// decrement, recognize its retry, and count a further one.
func (s *shop) staleDecrementCountsOnce() func() {
	c := s.node().Guest("EUR")
	stale := contextOf(s.node().Operate(c, "add", "MUG", 2))
	s.node().Operate(c, "set", "MUG", 5, stale...)
	s.awaitQuantities(c, harness.Quantities{"MUG": 5})

	decrement := func(key string) {
		headers := slices.Concat(stale, []string{"Idempotency-Key", key})
		s.node().Operate(c, "decrement", "MUG", 1, headers...)
	}
	firstKey := rand.Text()
	decrement(firstKey)
	s.awaitQuantities(c, harness.Quantities{"MUG": 4})

	finish := sync.OnceFunc(func() {
		s.awaitQuantities(c, harness.Quantities{"MUG": 4})
		decrement(rand.Text())
		s.awaitQuantities(c, harness.Quantities{"MUG": 3})
	})
	return func() {
		finish()
		decrement(firstKey)
		s.awaitQuantities(c, harness.Quantities{"MUG": 3})
	}
}
