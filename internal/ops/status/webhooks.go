package status

import (
	"slices"
	"time"
)

// LateWebhook is the age at which an undelivered webhook is reported, even if no node has tried to send it.
const LateWebhook = 10 * time.Minute

// Webhooks is the status of the outbox, which all nodes share, and of this node's delivery attempts.
type Webhooks struct {
	Unsent       int64     `json:"unsent"`
	OldestUnsent time.Time `json:"oldest_unsent,omitzero"`
	Retrying     int64     `json:"retrying,omitempty"`    // unsent webhooks that have failed
	RetryCause   string    `json:"retry_cause,omitempty"` // the latest error of one of them
	GivenUp      int64     `json:"given_up"`
	LateOrders   int64     `json:"late_orders,omitempty"` // checkout.completed webhooks that are late or given up; 0 if this node sends none

	// Counters of this node since startup.
	Delivered int64 `json:"delivered"`
	Failed    int64 `json:"failed"`

	Pacing Pacing `json:"pacing,omitzero"`
}

// Pacing describes the latest paid order of the last minute that waited in this node, because the receiver was busy.
type Pacing struct {
	WaitSeconds float64 `json:"wait_seconds"`
	InFlight    int     `json:"in_flight"` // deliveries at that time
}

// HasLateOrders reports whether any node knows of a paid order whose webhook is late or was given up.
func HasLateOrders(up []Reading) bool {
	return slices.ContainsFunc(up, func(r Reading) bool {
		return r.Status.Checkout != nil && r.Status.Checkout.Webhooks.LateOrders > 0
	})
}

// webhooks adds findings that are all OK, because the orders are still in the ledger.
func (all *findings) webhooks(doc *Document, w Webhooks) {
	if w.LateOrders > 0 {
		all.add(OK, "webhooks", "paid orders that have not reached the shop: %d; see cartd webhooks list", w.LateOrders)
	}
	if w.Retrying > 0 {
		all.add(OK, "webhooks", "failed and waiting for a retry: %d (%s); see cartd webhooks list", w.Retrying, w.RetryCause)
	}
	if w.Unsent > 0 && doc.since(w.OldestUnsent) > LateWebhook {
		all.add(OK, "webhooks", "undelivered: %d, the oldest for %s", w.Unsent, doc.age(w.OldestUnsent))
	}
	if p := w.Pacing; p.WaitSeconds > 0 {
		all.add(OK, "webhooks", "paid orders wait %.0fs for the receiver, which gets %d webhooks at a time; "+
			"give it more workers, or let it respond before its slow work", p.WaitSeconds, p.InFlight)
	}
	if w.GivenUp > 0 {
		all.add(OK, "webhooks", "failed permanently: %d; see cartd webhooks list", w.GivenUp)
	}
}
