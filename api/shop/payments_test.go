package shop_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/testutil"
)

// sale is a cart with two competing checkouts: first for 14.00 and second for 28.00.
type sale struct {
	*testing.T
	*cartd
	*bank
	*shop.Payments
	first, second string
}

func newSale(t *testing.T, server *cartd) sale {
	ids := server.openCheckouts(2, euros(1400))
	p := server.payments()
	p.OrderID = func(_ context.Context, c *client.Checkout) (string, error) { return "order-" + c.ID, nil }
	return sale{t, server, newBank(), p, ids[0], ids[1]}
}

// withCartd runs f in a synctest bubble.
func withCartd(t *testing.T, f func(*testing.T, *cartd)) {
	synctest.Test(t, func(t *testing.T) {
		server := startCartd()
		defer server.stop()
		f(t, server)
	})
}

// pay pays with a card that has the given result, and requires an outcome.
func (s sale) pay(id string, card shop.State, want shop.Outcome) {
	s.Helper()
	result, err := s.Pay(s.Context(), id, s.card(card))
	if err != nil || result.Outcome != want {
		s.Fatalf("got %+v and error %v, want %s", result, err, want)
	}
}

func TestPayOutlivesItsCaller(t *testing.T) {
	withCartd(t, func(t *testing.T, server *cartd) {
		s := newSale(t, server)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result, err := s.Pay(ctx, s.first, hangUp{s.card(shop.StatePaid), cancel})
		if err != nil || result.Outcome != shop.Completed || s.received() != 1400 {
			t.Errorf("got %+v and error %v, and received %d", result, err, s.received())
		}
	})
}

func TestHoldUsageOfAKeyThatNeedsEscaping(t *testing.T) {
	const key = `gift:a+b &key=c/d?e#f%20;"ü"`
	withCartd(t, func(t *testing.T, server *cartd) {
		holdsOf := func(client.LineItem) []client.HoldInput {
			return []client.HoldInput{{Key: key, Quantity: 300, Limit: 5000}}
		}
		s := newSale(t, server)
		for range 2 {
			s.pay(server.openCheckoutsWith(1, euros(900), holdsOf)[0], shop.StatePaid, shop.Completed)
		}
		s.pay(server.openCheckoutsWith(1, euros(1400), holdsOf)[0], shop.StateProcessing, shop.Processing)

		response, err := server.backEnd().GetHoldUsageWithResponse(t.Context(), key)
		must(err)
		if got, want := *response.JSON200, (client.HoldUsage{Key: key, Sold: 600, Pending: 300}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// A managed attempt can start after Pay has read the checkout. cartd then returns that attempt instead of a new one.
func TestPayMeetsAManagedAttempt(t *testing.T) {
	withCartd(t, func(t *testing.T, server *cartd) {
		s := newSale(t, server)
		s.HTTP = managedAttempts{server, map[string]int{s.first: 1}}
		s.pay(s.first, shop.StatePaid, shop.Processing)
		if created := s.states(); len(created) != 0 {
			t.Errorf("the provider has the payments %v, want none", created)
		}
	})
}

// hangUp calls cancel when a payment is confirmed.
type hangUp struct {
	card
	cancel func()
}

func (h hangUp) Confirm(ctx context.Context, p shop.Payment) (shop.Status, error) {
	h.cancel()
	return h.card.Confirm(ctx, p)
}

// outage makes a range of the calls to cartd and the provider fail. The first of them may take effect nonetheless.
type outage struct {
	card
	server     *cartd
	from, to   int
	takeEffect bool
	calls      int
}

func during[T any](o *outage, call func() (T, error)) (v T, _ error) {
	o.calls++
	if o.calls < o.from || o.calls > o.to {
		return call()
	}
	if o.calls == o.from && o.takeEffect {
		_, _ = call() // the response is lost
	}
	return v, errors.New("connection reset")
}

func (o *outage) Do(r *http.Request) (*http.Response, error) {
	return during(o, func() (*http.Response, error) { return o.server.Do(r) })
}

func (o *outage) Create(ctx context.Context, p shop.Payment, key string) (string, error) {
	return during(o, func() (string, error) { return o.card.Create(ctx, p, key) })
}

func (o *outage) Confirm(ctx context.Context, p shop.Payment) (shop.Status, error) {
	return during(o, func() (shop.Status, error) { return o.card.Confirm(ctx, p) })
}

func (o *outage) Retrieve(ctx context.Context, p shop.Payment) (shop.Status, error) {
	return during(o, func() (shop.Status, error) { return o.card.Retrieve(ctx, p) })
}

func (o *outage) Cancel(ctx context.Context, p shop.Payment) error {
	_, err := during(o, func() (any, error) { return nil, o.card.Cancel(ctx, p) })
	return err
}

func (o *outage) Capture(ctx context.Context, p shop.Payment) error {
	_, err := during(o, func() (any, error) { return nil, o.card.Capture(ctx, p) })
	return err
}

// TestPayFailsAtEveryStep makes one call of Pay fail, or all calls from that one on as in a crash. Pay has another
// checkout's payment to cancel first. The shopper then pays again, and must have been charged exactly once.
func TestPayFailsAtEveryStep(t *testing.T) {
	testutil.SkipUnlessLong(t)
	withCartd(t, func(t *testing.T, server *cartd) {
		for _, state := range []shop.State{shop.StatePaid, shop.StateAuthorized, shop.StateDeclined} {
			for variant := range 4 {
				for from := 1; ; from++ {
					s := newSale(t, server)
					s.pay(s.first, shop.StateActionRequired, shop.ActionRequired)
					o := &outage{card: s.card(state), server: server, from: from, to: from + variant/2*1000, takeEffect: variant%2 == 1}
					s.HTTP = o
					_, err := s.Pay(t.Context(), s.second, o)
					s.HTTP = server
					name := fmt.Sprintf("%s, calls %d to %d fail, first takes effect: %t", state, o.from, o.to, o.takeEffect)
					if s.received() > 0 && err != nil && !errors.Is(err, shop.ErrUnknownOutcome) {
						t.Errorf("%s: the shopper was charged, but the error is %v", name, err)
					}
					s.pay(s.second, shop.StatePaid, shop.Completed)
					if received := s.received(); received != 2800 {
						t.Errorf("%s: received %d, want 2800", name, received)
					}
					if o.calls < from {
						break
					}
				}
			}
		}
	})
}
