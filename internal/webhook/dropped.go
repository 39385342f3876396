package webhook

import (
	"sync"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// DroppedOrders counts the checkout.completed events that a sender has dropped, because the receiver responded with 410.
type DroppedOrders struct {
	Count  int64
	Oldest time.Time // when the earliest of these checkouts was completed
}

// droppedOrders is a [DroppedOrders] that is safe for concurrent use.
type droppedOrders struct {
	mu    sync.Mutex
	total DroppedOrders
}

func (d *droppedOrders) add(completed time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.total.Count == 0 || completed.Before(d.total.Oldest) {
		d.total.Oldest = completed
	}
	d.total.Count++
}

func (d *droppedOrders) load() DroppedOrders {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.total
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
