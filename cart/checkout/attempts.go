package checkout

import (
	"cmp"
	"slices"
	"time"
)

// PaymentState is the stage of a payment attempt.
type PaymentState string

// The states of a payment attempt.
const (
	PaymentPending   PaymentState = "pending"   // the provider may take the money, and the checkout is reserved
	PaymentFailed    PaymentState = "failed"    // the shop reported that the provider can no longer take the money
	PaymentCompleted PaymentState = "completed" // the attempt completed the checkout
	PaymentCancelled PaymentState = "cancelled" // the checkout was canceled, or another attempt completed it
	PaymentExpired   PaymentState = "expired"   // the period for late payments ended
)

// Payment is an attempt to pay for a checkout.
type Payment struct {
	Attempt        int // counts from 1 in each checkout
	State          PaymentState
	IdempotencyKey string // for the payment provider; unique to the checkout and the attempt
	Reference      string // the provider's id of the payment, or empty
	StartedAt      time.Time
	Managed        bool `json:",omitempty"` // a node started the attempt through the shop's payment endpoint, and ends it
	Processing     bool `json:",omitempty"` // the attempt is pending, and that endpoint has answered "processing" for it
}

// Attempts is the stored record of a checkout's payment attempts. An attempt starts only after the previous one has
// failed, so a few counters describe all of them. The counters never decrease, which makes copies of a record from a
// backup or a standby safe to merge. The zero value means that no attempt was started.
type Attempts struct {
	Started int // number of the latest attempt
	Failed  int // number of the latest failed attempt: Started or Started-1
	PaidBy  int // the attempt that completed the checkout, or 0

	// These fields describe the latest attempt.
	StartedAt time.Time
	Reference string
	Revision  int // how many times Reference was changed
}

// Includes reports whether a has every change that b has.
func (a Attempts) Includes(b Attempts) bool {
	hasLatest := cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Revision, b.Revision)) >= 0
	return hasLatest && a.Failed >= b.Failed && a.PaidBy >= b.PaidBy
}

// Pending reports whether the checkout has a pending payment attempt at the given time.
func (h Head) Pending(now time.Time) bool {
	return h.Attempts.Failed < h.Attempts.Started && !h.State.final() && !h.lapsed(now)
}

// lapsed reports whether an attempt that nothing has ended has expired.
func (h Head) lapsed(now time.Time) bool {
	if h.Processing {
		return now.After(h.ExpiresAt.Add(SlowPayment))
	}
	return h.tooLate(now)
}

// tooLate reports whether the period for late payments has ended.
func (h Head) tooLate(now time.Time) bool { return now.After(h.ExpiresAt.Add(LatePayment)) }

// paidBy returns the attempt that completed the checkout, or 0.
func (h Head) paidBy() int {
	switch a := h.Attempts; {
	case h.State != Completed:
		return 0
	case a.PaidBy == 0 && a.Failed < a.Started: // completed by a release that does not know attempts
		return a.Started
	default:
		return a.PaidBy
	}
}

// Attempt returns the payment attempt with the given number, or nil if there is none. An attempt that is missing from
// [Row.EarlierAttempts] has no Reference and no StartedAt.
func (c *Checkout) Attempt(number int) *Payment {
	switch {
	case number < 1 || number > c.Attempts.Started:
		return nil
	case c.Payment != nil && c.Payment.Attempt == number:
		return c.Payment
	case number == c.Attempts.Started:
		return c.latestAttempt(c.CompletedAt) // another attempt has completed the checkout
	}
	return c.earlierAttempt(number)
}

// hasReference reports whether any of c's payment attempts has the given reference.
func (c *Checkout) hasReference(reference string) bool {
	return c.Attempts.Reference == reference || slices.ContainsFunc(c.earlierAttempts, func(p Payment) bool { return p.Reference == reference })
}

// setPayments derives c.Payment and c.OtherPayments from the stored attempts, as of the given time.
func (c *Checkout) setPayments(now time.Time) {
	latest, paidBy := c.latestAttempt(now), c.paidBy()
	c.Payment, c.OtherPayments = latest, nil
	for _, stored := range c.earlierAttempts {
		if stored.Attempt != paidBy && stored.Reference != "" {
			c.OtherPayments = append(c.OtherPayments, *c.earlierAttempt(stored.Attempt))
		}
	}
	paidByEarlier := paidBy != 0 && paidBy < c.Attempts.Started
	if !paidByEarlier {
		return
	}
	c.Payment = c.earlierAttempt(paidBy)
	if c.Payment.StartedAt.IsZero() { // clients require a time for a checkout's payment
		c.Payment.StartedAt = c.CreatedAt
	}
	if latest.Reference != "" {
		c.OtherPayments = append(c.OtherPayments, *latest)
	}
}

// earlierAttempt returns an attempt that precedes the latest. It has failed, but may have completed the checkout anyway.
func (c *Checkout) earlierAttempt(number int) *Payment {
	p := c.newPayment(number, PaymentFailed)
	if number == c.paidBy() {
		p.State = PaymentCompleted
	}
	i, found := slices.BinarySearchFunc(c.earlierAttempts, number, func(p Payment, number int) int { return cmp.Compare(p.Attempt, number) })
	if found {
		p.Reference, p.StartedAt = c.earlierAttempts[i].Reference, c.earlierAttempts[i].StartedAt
	}
	return p
}

func (c *Checkout) newPayment(attempt int, state PaymentState) *Payment {
	_, managed := c.Watch(attempt)
	return &Payment{Attempt: attempt, State: state, IdempotencyKey: PaymentKey(c.ID.String(), attempt), Managed: managed}
}

// latestAttempt returns the latest attempt as of the given time, or nil if there is none.
func (c *Checkout) latestAttempt(now time.Time) *Payment {
	a := c.Attempts
	if a.Started == 0 {
		return nil
	}
	p := c.newPayment(a.Started, PaymentPending)
	p.Reference, p.StartedAt = a.Reference, a.StartedAt
	switch {
	case c.paidBy() == a.Started:
		p.State = PaymentCompleted
	case a.Failed == a.Started:
		p.State = PaymentFailed
	case c.State.final():
		p.State = PaymentCancelled
	case c.lapsed(now):
		p.State = PaymentExpired
	default:
		p.Processing = c.Processing
	}
	return p
}
