package status

import "time"

// PaymentURL is the flag that sets the shop's payment endpoint.
const PaymentURL = "payment-url"

// PaymentEndpoint is the [Endpoint.Name] of the shop's payment endpoint.
const PaymentEndpoint = "payment"

// lateRefund is how long a refund may be owed before it is a problem. By then it has been tried about five times.
const lateRefund = 5 * time.Minute

// Watches is the status of the payments that go through the shop's payment endpoint.
type Watches struct {
	HasEndpoint bool `json:"has_endpoint"` // this node checks watched payments

	// Counters of this node since startup.
	Refunded        int64 `json:"refunded"`
	RefundsFailed   int64 `json:"refunds_failed"`
	RefundsWithheld int64 `json:"refunds_withheld"`

	// The watches in the ledger, which all nodes share.
	Live       int64     `json:"live"`
	Owed       int64     `json:"owed"` // refunds that the nodes are trying to make
	OldestOwed time.Time `json:"oldest_owed,omitzero"`
	Withheld   int64     `json:"withheld"`               // refunds that are left to staff
	Refunds    []Refund  `json:"open_refunds,omitempty"` // the oldest of those that are owed or withheld

	Processing       int64     `json:"processing,omitempty"`       // owed refunds that the provider has accepted
	OldestUnaccepted time.Time `json:"oldest_unaccepted,omitzero"` // of the other owed refunds
}

// UnacceptedSince returns when the oldest refund that the provider has not accepted became due, or zero if there is none.
func (w Watches) UnacceptedSince() time.Time {
	if w.Processing == 0 { // release 0.6.0 still links, and reports only this time
		return w.OldestOwed
	}
	return w.OldestUnaccepted
}

// Refund describes a payment that took money, but has no order.
type Refund struct {
	Checkout   string    `json:"checkout_id"`
	Attempt    int       `json:"attempt"`
	Reference  string    `json:"reference"`
	Since      time.Time `json:"since"`
	Withheld   bool      `json:"withheld,omitempty"`
	Processing bool      `json:"processing,omitempty"`
}

func (all *findings) watches(doc *Document, w Watches) {
	if w.Live > 0 && !w.HasEndpoint { // OK, because other nodes may check them
		all.add(OK, "payments", "watched payments: %d; this node cannot end them, because it lacks --%s", w.Live, PaymentURL)
	}
	if unaccepted := w.Owed - w.Processing; unaccepted > 0 && doc.since(w.UnacceptedSince()) > lateRefund {
		all.add(AtRisk, "refunds", "owed to shoppers: %d, the oldest for %s; fix the payment endpoint's refund, or refund them at the provider",
			unaccepted, doc.age(w.UnacceptedSince()))
	}
	if w.Processing > 0 {
		all.add(OK, "refunds", "being processed by the provider: %d", w.Processing)
	}
	if w.Withheld == 0 {
		return
	}
	// These findings are OK, because the one for a delivered order stays until its review period is over.
	all.add(OK, "refunds", "withheld, because they may have paid for orders: %d; "+
		"refund each at the provider, unless this payment paid for one of your orders", w.Withheld)
	unlisted := w.Withheld
	for _, r := range w.Refunds {
		if r.Withheld {
			all.add(OK, "refunds", "withheld: checkout %s, attempt %d, reference %q", r.Checkout, r.Attempt, r.Reference)
			unlisted--
		}
	}
	if unlisted > 0 {
		all.add(OK, "refunds", "withheld, but not listed here: %d; see the rows of cartd_ledger_watches that have withheld set", unlisted)
	}
}
