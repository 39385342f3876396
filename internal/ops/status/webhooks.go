package status

import "time"

// DroppedOrders counts the checkout.completed webhooks that this node has dropped since startup, because the receiver
// responded with 410.
type DroppedOrders struct {
	Count  int64     `json:"count"`
	Oldest time.Time `json:"oldest"` // when the earliest of these checkouts was completed
}

// droppedOrders says how to get the orders. The finding is OK, because they are still in the ledger.
func (all *findings) droppedOrders(d DroppedOrders) {
	if d.Count == 0 {
		return
	}
	all.add(OK, "webhooks", "paid orders dropped after a 410: %d; see cartd checkouts list --completed-from %s, or resend the ids in the log",
		d.Count, d.Oldest.UTC().Format(time.RFC3339))
}
