package shop_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/cart/checkout/payment"
)

// A hostedBank is the payment endpoint of a provider with a hosted payment page.
type hostedBank struct {
	initial payment.State // of a new payment
	delay   time.Duration // of a creation

	mu     sync.Mutex
	states map[string]payment.State // by reference
}

func (b *hostedBank) Call(_ context.Context, call payment.Call) (payment.Reply, error) {
	if call.Action == payment.Create {
		time.Sleep(b.delay)
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	reference := call.IdempotencyKey
	switch {
	case call.Action == payment.Create:
		b.states[reference] = b.initial
	case call.Action == payment.Refund, call.Action == payment.Cancel && b.states[reference] == payment.Open:
		b.states[reference] = payment.Failed
	}
	return payment.Reply{State: b.states[reference], Reference: reference, URL: verifyURL}, nil
}

// decide sets the state of all payments, without notifying cartd.
func (b *hostedBank) decide(state payment.State) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for reference := range b.states {
		b.states[reference] = state
	}
}

// paying is the handler of an order form.
func paying(result **client.PaymentResult) handler {
	return func(ctx context.Context, s *shop.Shopper) error {
		checkout, err := s.OpenCheckout(ctx)
		if err != nil {
			return err
		}
		*result, err = s.Pay(ctx, checkout.ID, nil)
		return err
	}
}

func (b *browser) pay(state string) (result *client.PaymentResult) {
	b.t.Helper()
	b.submit(state, paying(&result))
	return result
}

func (b *browser) settle(id string) (result *client.PaymentResult) {
	b.t.Helper()
	b.do(func(ctx context.Context, s *shop.Shopper) (err error) {
		result, err = s.Settle(ctx, id)
		return err
	})
	return result
}

func TestSecondCheckoutOfAPaidCartShowsTheOrder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		paid := b.pay(b.page()).Checkout.ID
		b.customer = "ada"
		page := b.page()
		s.bank.decide(payment.Paid)

		second := b.open(page).ID
		for _, got := range []*client.PaymentResult{b.pay(page), b.settle(second)} {
			if got.Status != client.PaymentResultStatusCompleted || got.Checkout.ID != paid {
				t.Errorf("got %s for the checkout %s, want the order %s", got.Status, got.Checkout.ID, paid)
			}
		}
	})
}

func TestDoubleClickReachesTheBank(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		page := b.page()
		s.bank.delay = 3 * time.Second

		var first *client.PaymentResult
		var click sync.WaitGroup
		click.Go(func() { check(b.send(page, paying(&first))) })
		synctest.Sleep(time.Second)
		second := b.pay(page)
		click.Wait()

		for _, got := range []*client.PaymentResult{first, second} {
			if got.Status != client.PaymentResultStatusActionRequired || len(s.bank.states) != 1 {
				t.Errorf("got %s with %d payments, want the page of the only one", got.Status, len(s.bank.states))
			}
		}
	})
}

func TestPayDoesNotWaitForADirectDebit(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug)
		s.bank.initial = payment.Processing
		began := time.Now()
		if got := b.pay(b.page()).Status; got != client.PaymentResultStatusProcessing || time.Since(began) > 2*time.Second {
			t.Errorf("got %s after %v", got, time.Since(began))
		}
	})
}

func TestUnsettledPaymentKeepsDetailsFromTheNextAccount(t *testing.T) {
	for name, test := range map[string]struct {
		state   payment.State
		failing string // part of the paths that fail during the login
	}{
		"paid":                 {state: payment.Paid},
		"processing":           {state: payment.Processing},
		"the provider is down": {payment.Paid, "/settle"},
		"the ledger is down":   {payment.Paid, "/checkouts/"},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				phone := s.browser()
				phone.customer = "ben"
				phone.do(updating(client.CartPatch{Email: new("ben@shop.example")}))

				b := s.guest(mug)
				b.do(updating(buyer))
				id := b.pay(b.page()).Checkout.ID
				s.bank.decide(test.state)
				fails := func(r *http.Request) bool { return test.failing != "" && strings.Contains(r.URL.Path, test.failing) }
				s.failIf(fails, 503, client.ProblemCheckoutUnavailable)
				b.customer = "ben"
				if cart := b.cart(); cart.Email == nil || *cart.Email != "ben@shop.example" || cart.ShippingAddress != nil {
					t.Errorf("got %+v, want only the customer's own email", cart)
				}

				s.intercept = nil
				s.bank.decide(payment.Paid)
				if got := b.settle(id); got.Status != client.PaymentResultStatusCompleted || *got.Checkout.Email != *buyer.Email {
					t.Errorf("got %+v, want the guest's order", got)
				}
				synctest.Wait()
				b.wantLines("")
			})
		})
	}
}

func TestGuestWhoHasNotPaidKeepsDetailsAtLogin(t *testing.T) {
	for _, state := range []payment.State{payment.Open, payment.Failed} {
		withSite(t, func(t *testing.T, s *site) {
			b := s.guest(mug)
			b.do(updating(buyer))
			b.pay(b.page())
			s.bank.decide(state)
			b.customer = "ada"
			if cart := b.wantLines("MUG=1"); cart.Email == nil || cart.ShippingAddress == nil {
				t.Errorf("got %+v with a payment that is %s", cart, state)
			}
		})
	}
}

func TestOrderOfSomeLinesIsShownAfterALogin(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug, tea)
		id := b.pay(b.page(b.cart().LineItems[0].ID)).Checkout.ID
		s.bank.decide(payment.Paid)
		b.customer = "ada"
		b.do(reading)
		if got := b.settle(id).Status; got != client.PaymentResultStatusCompleted {
			t.Errorf("got %s", got)
		}
		b.wantLines("TEA=1")
	})
}
