package launch

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

// tryAgainAfter is the longest pause of a shopper who waits for other payments, or for a total.
const tryAgainAfter = 2 * time.Second

type object = map[string]any

type shopper struct {
	*crowd
	route route
	luck  float64 // from 0 to 1; decides how the payment ends
	late  bool
	buys  bool

	// Only with Options.Elements.
	browser *browser
	token   string

	step        step // the latest
	cart        string
	cartContext string
	quoted      quotedCart
	checkouts   []string // the ids of those that must still be canceled, the current one last
	attempt     int
}

type quotedCart struct {
	ShippingOption string       `json:"shipping_option"`
	Quote          client.Quote `json:"quote"`
}

// shop takes the shopper from the arrival to the end. The caller has acquired one of the clients. A shopper gives it up
// while waiting or paying, so that a payment never queues behind the crowd.
func (s *shopper) shop(ctx context.Context) {
	refused := s.fillCart(ctx)
	if refused == nil && s.buys {
		refused = s.startPayment(ctx)
	}
	<-s.clients
	giveUp := time.Now().Add(s.RetryFor)
	for s.buys && s.triesAgain(refused) && time.Now().Before(giveUp) {
		retry.Sleep(ctx, cartclient.Jitter(tryAgainAfter))
		s.clients <- struct{}{}
		refused = s.startPayment(ctx)
		<-s.clients
	}
	if refused == nil && s.buys {
		refused = s.pay(ctx)
	}
	if bought := s.cancelCheckouts(context.WithoutCancel(ctx)); bought {
		s.tally.sold()
	} else if refused != nil {
		s.tally.refused(s.step, refused)
	}
}

// triesAgain reports whether a buyer waits and then tries again. refused may be nil.
func (s *shopper) triesAgain(refused *refusal) bool {
	if refused == nil {
		return false
	}
	waitsForTotal := s.Elements && refused.code == "pricing_unavailable"
	return refused.paymentsPending || waitsForTotal
}

// do sends and measures the request of a step.
func (s *shopper) do(ctx context.Context, at step, method, path string, body, response any) *refusal {
	request := cartclient.Request{Method: method, Path: path, Token: s.token, Context: s.cartContext, Key: rand.Text()}
	if body != nil {
		encoded, _ := json.Marshal(body) // the command has validated the only raw JSON
		request.Body = string(encoded)
	}
	s.step = at
	began := time.Now()
	cartContext, refused := s.send(ctx, &s.route, request, response)
	if refused != interrupted {
		s.tally.measured(at, time.Since(began))
	}
	s.cartContext = cmp.Or(cartContext, s.cartContext)
	return refused
}

// fillCart adds the product, looks at the cart, and enters the address.
func (s *shopper) fillCart(ctx context.Context) *refusal {
	if s.Elements {
		return s.visit(ctx, s.SKU)
	}
	var created struct{ ID string }
	body := object{"currency": s.Currency, "line_items": []object{{"sku": s.SKU}}}
	if refused := s.do(ctx, stepCart, "POST", "/v1/carts", body, &created); refused != nil {
		return refused
	}
	s.cart = "/v1/carts/" + created.ID
	if refused := s.quote(ctx); refused != nil {
		return refused
	}
	if s.late {
		s.tally.count(&s.tally.result.LateUnwarned)
	}
	return s.do(ctx, stepAddress, "PATCH", s.cart, json.RawMessage(s.Details), nil)
}

func (s *shopper) quote(ctx context.Context) *refusal {
	s.quoted = quotedCart{}
	if refused := s.do(ctx, stepQuote, "POST", s.cart+"/quote", nil, &s.quoted); refused != nil {
		return refused
	}
	return firstMessage(&s.quoted.Quote, saysSoldOut)
}

// review gets the quote to confirm. If the cart needs a shipping option, it takes the first.
func (s *shopper) review(ctx context.Context) *refusal {
	refused := s.quote(ctx)
	options := s.quoted.Quote.ShippingOptions
	if refused != nil || len(options) == 0 || s.quoted.ShippingOption != "" {
		return refused
	}
	if refused := s.do(ctx, stepAddress, "PATCH", s.cart, object{"shipping_option": options[0].ID}, nil); refused != nil {
		return refused
	}
	return s.quote(ctx)
}

func (s *shopper) openCheckout(ctx context.Context) (id string, _ *refusal) {
	if refused := cmp.Or(s.review(ctx), firstMessage(&s.quoted.Quote, isError)); refused != nil {
		return "", refused
	}
	confirmed := object{"quote_id": s.quoted.Quote.ID}
	if s.Elements {
		confirmed["expected_total"] = s.quoted.Quote.Total
	}
	var opened struct{ ID string }
	refused := s.do(ctx, stepOpening, "POST", s.cart+"/checkout", confirmed, &opened)
	return opened.ID, refused
}

func (s *shopper) startPayment(ctx context.Context) *refusal {
	opened, refused := s.openCheckout(ctx)
	if refused != nil {
		return refused
	}
	s.checkouts = slices.DeleteFunc(s.checkouts, func(id string) bool { return id == opened })
	s.checkouts = append(s.checkouts, opened)

	var payment struct{ Attempt int }
	refused = s.do(ctx, stepAttempt, "POST", checkoutPath(opened)+"/payments", nil, &payment)
	s.attempt = payment.Attempt
	return refused
}

func checkoutPath(id string) string { return "/v1/checkouts/" + id }

// pay plays the payment provider. A shopper whose payment fails does not try again.
func (s *shopper) pay(ctx context.Context) *refusal {
	last := len(s.checkouts) - 1
	id := s.checkouts[last]
	switch {
	case s.luck < s.Abandon:
		s.tally.count(&s.tally.result.Abandoned)
		retry.Sleep(ctx, s.AbandonAfter)
		return nil
	case !retry.Sleep(ctx, s.PayTime):
		return interrupted
	case s.luck < s.Abandon+s.Decline:
		s.tally.count(&s.tally.result.Declined)
		fail := cartclient.Request{Method: "POST", Path: fmt.Sprintf("%s/payments/%d/fail", checkoutPath(id), s.attempt)}
		_, _ = s.send(ctx, &s.route, fail, nil) // the cancellation ends the attempt in any case
		return nil
	}
	order := object{"attempt": s.attempt, "order_id": "cartload-" + id}
	refused := s.do(ctx, stepCompletion, "POST", checkoutPath(id)+"/complete", order, nil)
	if refused == nil {
		s.checkouts = s.checkouts[:last]
		s.tally.sold()
	}
	return refused
}

// cancelCheckouts also ends attempts whose start got no response. It reports whether a checkout turned out to be completed.
func (s *shopper) cancelCheckouts(ctx context.Context) (bought bool) {
	for _, id := range s.checkouts {
		switch _, refused := s.send(ctx, &s.route, cartclient.Request{Method: "POST", Path: checkoutPath(id) + "/cancel"}, nil); {
		case refused == nil:
		case refused.code == "checkout-closed":
			bought = true
		default:
			s.tally.unended(id)
		}
	}
	return bought
}
