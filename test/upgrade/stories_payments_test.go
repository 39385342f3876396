//go:build release

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// storiesOf returns a release's stories that need b as the nodes' --payment-url. The last one waits for a scheduled check.
func (b *bank) storiesOf(release released.Release) []story {
	sinceSixth := []story{b.guestReturnsFromTheBank, b.paymentIsReplaced, b.refundStaysOwed, b.guestNeverReturns}
	sinceSeventh := []story{b.debitSucceeds, b.debitIsDeclined, b.refundStaysATask}
	sinceEighth := []story{b.guestSeesTheDebit, b.replacedDebitBuysTheOrder}

	switch release {
	case released.Sixth:
		return sinceSixth
	case released.Seventh:
		return slices.Concat(sinceSeventh, sinceSixth)
	}
	return slices.Concat(sinceEighth, sinceSeventh, sinceSixth)
}

// guestReturnsFromTheBank checks that the next release continues an open payment instead of creating another.
func (b *bank) guestReturnsFromTheBank(s *shop) func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "card", 1)
	finish := sync.OnceFunc(func() {
		s.pay(p, "card", 1)
		b.charge(p, 1)
		s.settle(p)
	})
	return func() {
		finish()
		b.wantSold(s, p, 1)
	}
}

// paymentIsReplaced checks that the next release cancels an open payment if the guest chooses another method.
func (b *bank) paymentIsReplaced(s *shop) func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "card", 1)
	finish := sync.OnceFunc(func() {
		s.pay(p, "transfer", 2)
		if got := b.payment(p, 1); got.state != "failed" {
			s.t.Errorf("the replaced payment is %+v, want it canceled", got)
		}
		b.charge(p, 2)
		s.settle(p)
	})
	return func() {
		finish()
		b.wantSold(s, p, 2)
	}
}

// refundStaysOwed has a canceled payment take money after another has bought the order. The next release must finish its refund.
func (b *bank) refundStaysOwed(s *shop) func() {
	p := b.payTwice(s)
	return func() { b.finishRefund(s, p) }
}

// payTwice returns a purchase that its second payment has bought. The refund of its first payment is processing.
func (b *bank) payTwice(s *shop) purchase {
	s.t.Helper()
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "card", 1)
	s.pay(p, "transfer", 2)
	b.charge(p, 2)
	s.settle(p)

	b.charge(p, 1)
	harness.Await(s.t, "the bank is asked for a refund", func() bool {
		s.settle(p)
		return b.payment(p, 1).refundRequested
	})
	return p
}

// finishRefund lets the refund that payTwice began succeed.
func (b *bank) finishRefund(s *shop, p purchase) {
	s.t.Helper()
	b.allowRefund(p, 1)
	harness.Await(s.t, "the first payment is refunded", func() bool {
		s.settle(p)
		return b.payment(p, 1).state == "failed"
	})
	b.wantSold(s, p, 2)
}

// guestNeverReturns checks that the next release finds the payment's watch, and completes the order without a request.
func (b *bank) guestNeverReturns(s *shop) func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "card", 1)
	return func() {
		b.charge(p, 1)
		b.wantSold(s, p, 1)
	}
}

// pay starts or continues a payment as the guest, who must get the bank's page for the given attempt.
func (s *shop) pay(p purchase, method string, attempt int) {
	s.t.Helper()
	a := s.succeed("POST", p.path()+"/pay", `{"fields":{"method":"`+method+`"}}`, p.cart.As...)
	want := bankPages + bankReference(p.id, attempt)
	if got := harness.Decode[struct{ URL string }](s.t, a); got.URL != want {
		s.t.Fatalf("pay returned %s, want the page %s", a.Body, want)
	}
}

// settle has a node check all payments of the purchase, as a provider's webhook would.
func (s *shop) settle(p purchase) {
	s.t.Helper()
	s.succeed("POST", p.path()+"/settle", "", s.BackEnd...)
}

// wantSold waits for the order's webhook. It checks that the given attempt has bought the order, and that the shop keeps its money.
func (b *bank) wantSold(s *shop, p purchase, attempt int) {
	s.t.Helper()
	delivered := s.inbox.await(p.id)
	for source, c := range map[string]client.Checkout{"checkout": s.checkout(p), "webhook": delivered} {
		paid := c.Payment != nil && pointsTo(c.Payment.Reference, bankReference(p.id, attempt))
		if !paid || c.State != client.CheckoutStateCompleted {
			s.t.Errorf("the %s is %s with the payment %+v, want it completed by attempt %d", source, c.State, c.Payment, attempt)
		}
	}
	if b.payment(p, attempt).refundRequested {
		s.t.Errorf("the bank was asked to refund the payment that bought %s", p.id)
	}
	s.awaitQuantities(p.cart, nil)
}

// bank is a payment endpoint. Unlike [harness.PaymentEndpoint], it keeps a state for each payment, so that stories can overlap.
type bank struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	payments map[string]*bankPayment // by reference
}

type bankPayment struct {
	state           string
	refundRequested bool
	refundAllowed   bool // until then, a refund stays processing
}

const bankPages = "https://pay.example/"

func bankReference(checkoutID string, attempt int) string {
	return fmt.Sprint(checkoutID, "-", attempt)
}

func startBank(t *testing.T) *bank {
	b := &bank{t: t, payments: make(map[string]*bankPayment)}
	server := httptest.NewServer(http.HandlerFunc(b.serve))
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *bank) serve(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Action, Reference string
		CheckoutID        string `json:"checkout_id"`
		Attempt           int
	}
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		w.WriteHeader(http.StatusBadRequest) // the node may have been killed
		return
	}
	if call.Action == "create" {
		call.Reference = bankReference(call.CheckoutID, call.Attempt)
	}
	state := b.act(call.Action, call.Reference)
	_, _ = fmt.Fprintf(w, `{"state":%q,"reference":%q,"url":%q}`, state, call.Reference, bankPages+call.Reference)
}

// act applies an action to a payment, and returns the state to report.
func (b *bank) act(action, reference string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	payment := b.payments[reference]
	switch {
	case action == "create" && payment != nil:
		b.t.Errorf("the payment %s was created twice", reference)
	case action == "create":
		payment = &bankPayment{state: "open"}
		b.payments[reference] = payment
	case payment == nil:
		b.t.Errorf("got %s for the unknown payment %q", action, reference)
		return "failed"
	case action == "cancel" && payment.state == "open":
		payment.state = "failed"
	case action == "refund":
		payment.refundRequested = true
		if !payment.refundAllowed {
			return "processing"
		}
		payment.state = "failed"
	}
	return payment.state
}

func (b *bank) payment(p purchase, attempt int) bankPayment {
	b.mu.Lock()
	defer b.mu.Unlock()
	return *b.payments[bankReference(p.id, attempt)]
}

// charge has a payment take the guest's money, even if it was canceled.
func (b *bank) charge(p purchase, attempt int) { b.setState(p, attempt, "paid") }

func (b *bank) setState(p purchase, attempt int, state string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.payments[bankReference(p.id, attempt)].state = state
}

func (b *bank) allowRefund(p purchase, attempt int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.payments[bankReference(p.id, attempt)].refundAllowed = true
}
