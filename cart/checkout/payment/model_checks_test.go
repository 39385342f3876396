package payment_test

import (
	"errors"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/hold"
)

// Each violation begins with the name of its check, which test/mutation looks for.

// observeLocked checks a step when a node begins it.
func (m *model) observeLocked(s step) {
	if s.attempt == 0 {
		return
	}
	id := attemptID{s.id, s.attempt}
	h := m.historyLocked(id)
	if h.ofBackEnd {
		m.violatedLocked("foreign", "%s for the back end's attempt %s", s.name, id.key())
	}
	switch s.name {
	case "create":
		h.creates++
		if h.creates > 1 {
			m.violatedLocked("created-twice", "attempt %s", id.key())
		}
	case "cancel":
		h.lastCancel = s.at
	case "refund":
		h.refunds++
	case "FailPayment":
		if h.shown && !m.provider.get(id).givenUp {
			m.violatedLocked("gave-up", "attempt %s is failed, but no reply has allowed that", id.key())
		}
	}
}

// audit compares the provider's books with the ledger at the end of a run.
func (m *model) audit() {
	live, taken := m.watches(), m.mugsTaken()
	m.mu.Lock()
	defer m.mu.Unlock()
	var soldMugs int64
	withheldBefore := m.outcomes["withheld refund"]
	for _, o := range m.orders {
		c, err := m.staff.Get(m.t.Context(), o.id, backEnd)
		if !errors.Is(err, checkout.ErrNotFound) {
			must(c, err)
		}
		sold := c != nil && c.State == checkout.Completed
		if sold {
			soldMugs += int64(len(o.holds))
			m.auditOrderLocked(c)
		} else if m.confirmed[o.id] {
			m.violatedLocked("response", "checkout %s was reported as completed", o.id)
		}
		if c != nil {
			m.auditEndLocked(c)
		}
		for id, h := range m.attempts {
			if id.checkout == o.id {
				m.auditPaymentLocked(id, h, c)
			}
		}
	}
	if withheld := int64(m.outcomes["withheld refund"] - withheldBefore); live != (checkout.WatchStats{Live: withheld, Withheld: withheld}) {
		m.violatedLocked("unfinished", "watches remain: %+v", live)
	}
	if taken != (hold.Usage{Sold: soldMugs}) || soldMugs > modelMugs {
		m.violatedLocked("holds", "got %+v for %d sold mugs", taken, soldMugs)
	}
}

// auditOrderLocked checks that a completed checkout is paid, and that the nodes have left its payment alone.
func (m *model) auditOrderLocked(c *checkout.Checkout) {
	id := attemptID{c.ID, c.Attempts.PaidBy}
	h, paid := m.historyLocked(id), m.provider.get(id).captured
	// A cancellation can be sent shortly after the sale, by a check that has read the checkout before.
	saleIsKnown := c.CompletedAt.Sub(m.began) + maxSkew + maxDelay + checkout.DefaultTimeout + time.Millisecond
	switch {
	case !paid && !h.paidToBackEnd && !m.byStaff[c.ID]:
		m.violatedLocked("unpaid", "attempt %s has completed its checkout", id.key())
	case h.refunds > 0:
		m.violatedLocked("refunded-order", "attempt %s has completed its checkout", id.key())
	case h.lastCancel > saleIsKnown:
		m.violatedLocked("canceled-order", "attempt %s has completed its checkout", id.key())
	case h.ofBackEnd:
		m.outcomes["order of a back end"]++
	case c.Attempts.Failed >= id.number:
		m.outcomes["late order"]++
	default:
		m.outcomes["order"]++
	}
}

// auditPaymentLocked checks that a payment that took money has bought c or was refunded. c is nil if it was erased.
func (m *model) auditPaymentLocked(id attemptID, h *history, c *checkout.Checkout) {
	p := m.provider.get(id)
	bought := c != nil && c.State == checkout.Completed && c.Attempts.PaidBy == id.number
	undecided := c != nil && c.State != checkout.Completed && c.State != checkout.Cancelled
	couldBuy := undecided && c.SoldBy == checkout.ID{}
	soldByHand := c != nil && c.State == checkout.Completed && c.Attempts.PaidBy == 0
	switch {
	case !p.captured, bought, h.unclaimed:
	case soldByHand && p.refunded:
		m.violatedLocked("refunded-order", "attempt %s may have paid for an order that staff completed", id.key())
	case soldByHand:
		m.outcomes["withheld refund"]++
	case !p.refunded:
		m.violatedLocked("kept-money", "attempt %s (%s) has bought nothing, and was not refunded", id.key(), p.method)
	case couldBuy:
		m.violatedLocked("needless-refund", "attempt %s could still complete its checkout", id.key())
	case c == nil:
		m.outcomes["refund after an erasure"]++
	default:
		m.outcomes["refund"]++
	}
}

// auditEndLocked checks that nothing of a checkout's payments is left behind.
func (m *model) auditEndLocked(c *checkout.Checkout) {
	if c.Pending(time.Now()) {
		m.violatedLocked("unfinished", "checkout %s has a pending attempt", c.ID)
	}
	for _, w := range c.Watches {
		if !w.Live && w.FieldsHash != "" {
			m.violatedLocked("personal-data", "an ended watch of checkout %s has its hash", c.ID)
		}
	}
}
