package webhook

import (
	"sync"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/engine/task"
)

// orderCounter is a [task.Orders] that is safe for concurrent use.
type orderCounter struct {
	mu    sync.Mutex
	total task.Orders
}

func (c *orderCounter) add(completed time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.total.Count == 0 || completed.Before(c.total.Oldest) {
		c.total.Oldest = completed
	}
	c.total.Count++
}

func (c *orderCounter) load() task.Orders {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total
}

// reportDropped reports an event that the receiver has rejected with 410. A shop may reject the types that it has no use
// for, so those are only sampled. Every order is logged, because the shop may have no other record of it.
func (s *Sender) reportDropped(e sqlledger.Event) {
	s.failed.Add(1)
	if e.Type != sqlledger.Completed {
		s.logDropped.Do(func() { s.opts.Logger.Info("dropping a webhook that the receiver rejected with 410", "id", e.ID) })
		return
	}
	s.dropped.add(e.At)
	s.opts.Logger.Warn("dropping the webhook of a paid order, because the receiver rejected it with 410; "+
		"fix the receiver, then run cartd webhooks resend with this id", "id", e.ID)
}
