package stored

import (
	"math"
	"math/rand/v2"
	"sync/atomic"

	"cartd/cart/store"
)

// NewQueueKey returns the key for a new [store.QueueEntry]. It is random, because a counter would repeat its values
// after a rollback, and a late Dequeue could then remove another entry.
func NewQueueKey() int64 { return 1 + rand.Int64N(math.MaxInt64) }

// EnqueueCounter counts the entries that a store has added to each queue.
type EnqueueCounter [store.Queues]atomic.Int64

// Count counts the entries of a committed snapshot.
func (c *EnqueueCounter) Count(reviews []store.Review) {
	for _, r := range reviews {
		c[r.Queue].Add(1)
	}
}
