package shop

import (
	"time"

	"cartd/api/client"
)

// confirmationPeriod is how long after the start of an attempt its payment may stay unconfirmed before it is canceled.
const confirmationPeriod = time.Minute

// attempts returns the payment attempts that cartd reports.
func (c *collector) attempts() []client.Payment {
	if c.checkout.Payment == nil {
		return nil
	}
	return append([]client.Payment{*c.checkout.Payment}, c.checkout.OtherPayments...)
}

// attemptOf returns the attempt that p belongs to, and whether cartd shows it.
func (c *collector) attemptOf(p Payment) (client.Payment, bool) {
	for _, attempt := range c.attempts() {
		if attempt.Attempt == p.Attempt {
			return attempt, true
		}
	}
	return client.Payment{}, false
}

func (c *collector) payment(attempt int, reference string) Payment {
	return Payment{CheckoutID: c.id, Attempt: attempt, Total: orZero(c.checkout.Total), Reference: reference}
}

// latest returns the payment of the checkout's latest attempt. Its reference is empty if none is stored.
func (c *collector) latest() Payment {
	var latest client.Payment
	for _, attempt := range c.attempts() {
		if attempt.Attempt > latest.Attempt {
			latest = attempt
		}
	}
	return c.payment(latest.Attempt, orZero(latest.Reference))
}

// pending reports whether the checkout has a pending attempt.
func (c *collector) pending() bool {
	return orZero(c.checkout.Payment).State == client.PaymentStatePending
}

// isManaged reports whether cartd started p's attempt through the shop's payment endpoint.
func (c *collector) isManaged(p Payment) bool {
	attempt, _ := c.attemptOf(p)
	return orZero(attempt.Managed)
}

// overdue reports whether the pending attempt is older than confirmationPeriod.
func (c *collector) overdue() bool {
	return time.Since(c.checkout.Payment.StartedAt) >= confirmationPeriod
}

// isDuplicate reports whether p's attempt has another payment, which only a provider without idempotency can cause.
func (c *collector) isDuplicate(p Payment) bool {
	attempt, _ := c.attemptOf(p)
	stored := orZero(attempt.Reference)
	return stored != "" && p.Reference != "" && stored != p.Reference
}

// stateOf returns the state of the attempt that p belongs to. It returns failed if cartd does not show that attempt, or
// if p is a duplicate.
func (c *collector) stateOf(p Payment) client.PaymentState {
	attempt, shown := c.attemptOf(p)
	if !shown || c.isDuplicate(p) {
		return client.PaymentStateFailed
	}
	return attempt.State
}
