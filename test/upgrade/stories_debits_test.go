//go:build release

package upgrade

import (
	"net/http"
	"sync"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// debitSucceeds checks that the next release keeps a debit running, and completes its order.
func (b *bank) debitSucceeds(s *shop) func() {
	p := b.submitDebit(s)
	finish := sync.OnceFunc(func() {
		s.wantProcessing(p, s.BackEnd)
		harness.Expect(s.t, http.StatusConflict, s.node(), "POST", p.path()+"/cancel", "", p.cart.As...)
		b.charge(p, 1)
		s.settle(p)
	})
	return func() {
		finish()
		b.wantSold(s, p, 1)
	}
}

// debitIsDeclined checks that the next release lets the guest pay in another way after a debit has failed.
func (b *bank) debitIsDeclined(s *shop) func() {
	p := b.submitDebit(s)
	finish := sync.OnceFunc(func() {
		s.wantProcessing(p, s.BackEnd)
		b.setState(p, 1, "failed")
		s.settle(p)

		s.pay(p, "card", 2)
		b.charge(p, 2)
		s.settle(p)
	})
	return func() {
		finish()
		b.wantSold(s, p, 2)
	}
}

// refundStaysATask checks that the next release lists a refund in progress for staff until it has ended.
func (b *bank) refundStaysATask(s *shop) func() {
	p := b.payTwice(s)
	s.awaitTask(p, "refund_processing")
	finish := sync.OnceFunc(func() {
		s.awaitTask(p, "refund_processing")
		b.finishRefund(s, p)
	})
	return func() {
		finish()
		s.awaitTask(p, "")
	}
}

// guestSeesTheDebit checks that the next release shows the guest, and not only the back end, that a payment is with the bank.
func (b *bank) guestSeesTheDebit(s *shop) func() {
	p := b.submitDebit(s)
	return func() { s.wantProcessing(p, p.cart.As) }
}

// replacedDebitBuysTheOrder has a debit keep running after the guest has replaced it with a card, which is declined. The next
// release must report the debit, so that the guest does not pay again, and then complete its order.
func (b *bank) replacedDebitBuysTheOrder(s *shop) func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "debit", 1)
	s.pay(p, "card", 2)
	b.setState(p, 1, "processing")
	b.setState(p, 2, "failed")
	s.settle(p)

	finish := sync.OnceFunc(func() {
		settled := s.succeed("POST", p.path()+"/settle", "", p.cart.As...)
		if got := harness.Decode[struct{ Status string }](s.t, settled); got.Status != "processing" {
			s.t.Errorf("settle returned %s, want the status processing", settled.Body)
		}

		b.charge(p, 1)
		s.settle(p)
	})
	return func() {
		finish()
		b.wantSold(s, p, 1)
	}
}

// submitDebit returns a purchase whose first payment waits for the bank's decision.
func (b *bank) submitDebit(s *shop) purchase {
	s.t.Helper()
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.pay(p, "debit", 1)
	b.setState(p, 1, "processing")
	s.settle(p)
	s.wantProcessing(p, s.BackEnd)
	return p
}

// wantProcessing checks that a caller with the given credentials sees the payment as processing.
func (s *shop) wantProcessing(p purchase, credentials []string) {
	s.t.Helper()
	a := s.node().Insist("GET", p.path(), "", credentials...)
	payment := harness.Decode[client.Checkout](s.t, a).Payment
	if payment == nil || payment.Processing == nil || !*payment.Processing {
		s.t.Errorf("checkout %s has the payment %+v, want it processing", p.id, payment)
	}
}

// awaitTask waits until the purchase has a task of the given kind, or no task if kind is empty.
func (s *shop) awaitTask(p purchase, kind string) {
	s.t.Helper()
	harness.Await(s.t, "checkout "+p.id+" has the task '"+kind+"'", func() bool {
		for _, task := range harness.Decode[client.TaskList](s.t, s.succeed("GET", "/v1/tasks?limit=100", "", s.Office...)).Tasks {
			if task.CheckoutID == p.id {
				return task.Kind == kind
			}
		}
		return kind == ""
	})
}
