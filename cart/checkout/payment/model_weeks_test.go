package payment_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
	"cartd/internal/testutil"
)

// TestModelOfWeeks is the part of the model that takes weeks instead of minutes, one event at a time. Debits take up to 35 days,
// the provider fails for single payments, shoppers give up, the purge runs, and the ledger may go back to an earlier copy.
func TestModelOfWeeks(t *testing.T) {
	outcomes := make(map[string]int)
	for _, seed := range testutil.Seeds(t, *seeds) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			m := &weeks{r: rand.New(rand.NewPCG(seed, 0)), outcomes: outcomes}
			synctest.Test(t, m.run)
		})
		if t.Failed() {
			return
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{"order", "order after a week", "order after a month", "refund", "withheld", "lost", "replaced", "given up"} {
		if testutil.DefaultSeeds() && *seeds >= 100 && outcomes[outcome] == 0 {
			t.Errorf("no run had %q", outcome)
		}
	}
}

type weeks struct {
	*world
	r        *rand.Rand
	node     *node
	baskets  [4]basket
	payments []*story
	restored bool
	outcomes map[string]int
}

// story is what has happened to one payment, in any copy of the ledger.
type story struct {
	order
	attempt attemptID
	expiry  time.Time
	decides time.Time // when the bank decides, if it is processing

	promised  bool // the node has seen it processing while it was pending
	delivered bool
	listed    bool // for staff
	lost      bool // it began after the copy, so only the shop knows it
	contested bool // the copy started within the period for late payments, so it may refund the payment for a rival
}

func (m *weeks) run(t *testing.T) {
	const events = 40
	m.world = newWorld(t, time.Hour)
	m.node = m.boot(clock{})
	for i := range m.baskets {
		m.baskets[i] = m.newBasket(mugs(modelMugs + 1))
	}
	copyAt := m.r.IntN(events)
	restoreAt := copyAt + 1 + m.r.IntN(events) // half of the runs end first
	var restore func()
	for i := range events {
		switch i {
		case copyAt:
			restore = m.copyLedger()
		case restoreAt:
			m.goBack(restore)
		}
		pick(m.r, m.pay, m.pay, m.pay, m.actOnPage, m.failProvider, m.giveUp, m.wait)()
		m.observe()
	}
	for _, s := range m.payments {
		m.provider.update(s.attempt, repair)
	}
	m.provider.expireTransfers()
	for range 8 {
		m.pass(5 * day)
	}
	m.audit()
}

func (m *weeks) pay() { m.payFor(pick(m.r, m.baskets[:]...)) }

// payFor opens a checkout of a cart, and pays with some method.
func (m *weeks) payFor(b basket) {
	if m.r.IntN(3) == 0 {
		m.addTo(b)
	}
	o, err := m.open(m.staff, b)
	if err != nil {
		return // the cart is empty, or the mugs are gone
	}
	method := pick(m.r, card, card, card, transfer, transfer)
	earlier := m.pendingOf(b)
	result, err := m.node.Pay(m.t.Context(), o.request(method))
	if earlier != nil {
		p := m.provider.get(earlier.attempt)
		replaces := p.method != method || earlier.id != o.id
		if replaces && p.broken && !earlier.promised {
			m.outcomes["replaced"]++
			if describe(result, err) == unavailable {
				m.t.Errorf("blocked: %s keeps its shopper from paying in another way", earlier.attempt.key())
			}
		}
	}
	if result.Started {
		c := result.Checkout
		m.payments = append(m.payments, &story{order: o, attempt: attemptID{o.id, c.Attempts.Started}, expiry: c.ExpiresAt})
		pick(m.r, m.actOnPage, m.actOnPage, m.failProvider, m.submitUnseen, func() {})()
	}
}

func (m *weeks) pendingOf(b basket) *story {
	for _, s := range m.payments {
		if s.basket.id == b.id && m.stateOf(s) == checkout.PaymentPending {
			return s
		}
	}
	return nil
}

// withPayment calls f with some payment, most often the latest.
func (m *weeks) withPayment(f func(*story)) {
	if len(m.payments) > 0 {
		f(pick(m.r, m.payments[len(m.payments)-1], pick(m.r, m.payments...)))
	}
}

func (m *weeks) actOnPage() {
	m.withPayment(func(s *story) {
		if m.provider.get(s.attempt).state != payment.Open {
			return
		}
		m.provider.update(s.attempt, pick(m.r, process, process, process, payOnPage, decline))
		s.decides = m.staff.Now().Add(testutil.Duration(m.r, 35*day))
		_, _ = m.node.Settle(m.t.Context(), s.id, s.shopper) // the provider may be failing
	})
}

// submitUnseen submits the latest payment as a debit, and fails its provider before the node has seen that. The shopper then
// tries again.
func (m *weeks) submitUnseen() {
	s := m.payments[len(m.payments)-1]
	m.provider.update(s.attempt, process)
	m.provider.update(s.attempt, breakDown)
	s.decides = m.staff.Now().Add(testutil.Duration(m.r, 35*day))
	m.payFor(s.basket)
}

func (m *weeks) failProvider() {
	m.withPayment(func(s *story) { m.provider.update(s.attempt, func(c *charge) { c.broken = !c.broken }) })
}

func (m *weeks) giveUp() {
	m.withPayment(func(s *story) {
		wasPending := m.stateOf(s) == checkout.PaymentPending
		_, err := m.node.Cancel(m.t.Context(), s.id, s.shopper)
		if !wasPending || err != nil {
			return
		}
		m.outcomes["given up"]++
		if p := m.provider.get(s.attempt); p.state != payment.Failed {
			m.t.Errorf("gave-up: the shopper has canceled %s, which is %s", s.attempt.key(), p.state)
		}
	})
}

func (m *weeks) wait() { m.pass(testutil.Duration(m.r, pick(m.r, time.Hour, 12*day))) }

// pass lets time pass. The banks decide, and the node checks all its watches.
func (m *weeks) pass(d time.Duration) {
	m.skip(d)
	m.observe()
	if m.r.IntN(3) > 0 {
		m.purge()
	}
	for _, s := range m.payments {
		if m.staff.Now().After(s.decides) {
			m.provider.update(s.attempt, pick(m.r, succeed, succeed, succeed, bounce))
		}
	}
	m.skip(checkout.MaxWatchInterval)
	m.observe()
}

// goBack starts an earlier copy of the ledger. Nothing marks it as restored.
func (m *weeks) goBack(restore func()) {
	m.node.kill()
	m.skip(pick(m.r, day, 8*day, 31*day))
	restore()
	m.restored = true
	for _, s := range m.payments {
		s.lost = m.stateOf(s) == ""
		s.promised = !s.lost && m.checkoutOf(s).Processing && m.stateOf(s) == checkout.PaymentPending
		s.contested = m.staff.Now().Sub(s.expiry) <= checkout.LatePayment+time.Hour
		m.provider.update(s.attempt, func(c *charge) { c.saidProcessing = false })
	}
	m.node = m.boot(clock{})
}

// checkoutOf returns nil if the ledger does not have the checkout.
func (m *weeks) checkoutOf(s *story) *checkout.Checkout {
	c, err := m.staff.Lookup(m.t.Context(), s.id, backEnd)
	if errors.Is(err, checkout.ErrNotFound) {
		return nil
	}
	return must(c, err)
}

// stateOf returns "" if the ledger does not have the attempt.
func (m *weeks) stateOf(s *story) checkout.PaymentState {
	c := m.checkoutOf(s)
	if c == nil || c.Attempt(s.attempt.number) == nil {
		return ""
	}
	return c.Attempt(s.attempt.number).State
}

// observe brings the stories up to date, and checks that debits keep their checkouts.
func (m *weeks) observe() {
	synctest.Wait()
	refunds := must(m.ledger.OpenRefunds(m.t.Context(), 100))
	for _, s := range m.payments {
		p := m.provider.get(s.attempt)
		if s.lost || !p.captured && p.state != payment.Processing {
			continue
		}
		state := m.stateOf(s)
		age := m.staff.Now().Sub(s.expiry)
		if state == checkout.PaymentCompleted && !s.delivered {
			s.delivered = true
			m.outcomes[orderOfAge(age)]++
		}
		for _, r := range refunds {
			if r.Withheld && !s.listed && s.attempt == (attemptID{r.Checkout, r.Attempt}) {
				s.listed = true
				m.checkWithheld(s, r)
			}
		}
		pending := state == checkout.PaymentPending
		s.promised = s.promised || pending && p.saidProcessing
		mustWait := s.promised && !p.refunded && age < 30*day
		if mustWait && !pending && m.checkoutOf(s).State != checkout.Completed {
			m.t.Errorf("slow-order: the debit %s is %s after %v", s.attempt.key(), state, age)
		}
	}
}

// checkWithheld checks that staff are not left with a second charge that the ledger can prove.
func (m *weeks) checkWithheld(s *story, r checkout.Refund) {
	deadline := s.expiry.Add(checkout.LatePayment)
	if r.Since.After(deadline.Add(checkout.RefundReviewPeriod)) {
		return
	}

	entries := must(m.checkoutOf(s).Row().Sale()).Keys
	isShared := func(key checkout.Key) bool { return slices.Contains(entries, key) }
	for _, other := range m.payments {
		if m.stateOf(other) != checkout.PaymentCompleted {
			continue
		}
		sold := m.checkoutOf(other)
		sharesLines := slices.ContainsFunc(must(sold.Row().Sale()).Keys, isShared)
		if sharesLines && !sold.CompletedAt.After(deadline) {
			m.t.Errorf("second-charge: the refund of %s is withheld, although %s has bought its lines", s.attempt.key(), other.attempt.key())
		}
	}
}

func orderOfAge(age time.Duration) string {
	switch {
	case age > checkout.SlowPayment:
		return "order after a month"
	case age > checkout.LatePayment:
		return "order after a week"
	}
	return "order"
}

// audit checks that all money is in an order, a refund or the staff's list, and that no mug was oversold.
func (m *weeks) audit() {
	var sold int64
	for _, s := range m.payments {
		p, key := m.provider.get(s.attempt), s.attempt.key()
		if m.stateOf(s) == checkout.PaymentCompleted {
			sold++
		}
		switch {
		case s.delivered && !p.captured:
			m.t.Errorf("unpaid: %s has completed its checkout", key)
		case s.delivered && p.refunded && !s.contested:
			m.t.Errorf("refunded-order: %s was delivered", key)
		case s.delivered, !p.captured:
		case s.lost:
			m.outcomes["lost"]++
		case m.couldBuy(s) && !(m.restored && p.refunded):
			m.t.Errorf("needless-refund: %s could still complete its checkout", key)
		case p.refunded:
			m.outcomes["refund"]++
		case s.listed:
			m.outcomes["withheld"]++
		default:
			m.t.Errorf("kept-money: %s has bought nothing, and was neither refunded nor listed", key)
		}
	}
	m.purge()
	if taken := m.mugsTaken(); taken != (hold.Usage{Sold: sold}) || sold > modelMugs+1 {
		m.t.Errorf("holds: got %+v for %d sold mugs", taken, sold)
	}
}

func (m *weeks) couldBuy(s *story) bool {
	c := must(m.staff.Get(m.t.Context(), s.id, backEnd))
	return c.State == checkout.Expired && c.SoldBy == checkout.ID{}
}
