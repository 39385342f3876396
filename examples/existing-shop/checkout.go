package main

import (
	"context"
	"crypto/rand"
	"net/http"

	"cartd/api/client"
)

// An order is a row of your own checkout.
type order struct {
	ID    string            `json:"id"`
	Lines []client.LineItem `json:"lines"`
	Total *client.Money     `json:"total"`

	// These identify the ordered units in the cart.
	cartID, cartContext string
	codes               []string
}

// placeOrder takes the cart at current prices. A real checkout first lets the shopper confirm them.
func (s *server) placeOrder(v *visit) (any, error) {
	quoted, err := v.shopper.Quote(v.r.Context())
	if err != nil {
		return nil, err
	}
	if len(quoted.LineItems) == 0 {
		return nil, &client.Problem{Status: http.StatusConflict, Detail: "The cart is empty."}
	}
	for _, m := range quoted.Quote.Messages {
		if m.Severity == client.SeverityError {
			return nil, &client.Problem{Status: http.StatusConflict, Detail: m.Detail}
		}
	}

	o := &order{
		ID: rand.Text(), Lines: quoted.LineItems, Total: quoted.Quote.Total,
		cartID: quoted.ID, cartContext: quoted.Context, codes: quoted.DiscountCodes,
	}
	s.orders.Store(o.ID, o)
	return o, nil
}

// markPaid stands in for your payment provider's webhook, which must check its sender, and is repeated until it succeeds.
func (s *server) markPaid(w http.ResponseWriter, r *http.Request) {
	stored, _ := s.orders.Load(r.PathValue("id"))
	o, found := stored.(*order)
	if !found {
		http.NotFound(w, r)
		return
	}

	err := removeBought(r.Context(), s.mover.backEnd, o)
	if isGone(err) {
		err = nil
	}
	respond(w, o, err)
}

// removeBought removes an order's units and codes from its cart, and nothing that was added since. It is safe to repeat.
func removeBought(ctx context.Context, backEnd *client.BackEnd, o *order) error {
	ordered := client.Seen(o.cartContext)
	for _, code := range o.codes {
		if _, err := backEnd.RemoveDiscountCode(ctx, o.cartID, code, ordered); err != nil {
			return err
		}
	}

	_, err := backEnd.ClearLineItems(ctx, o.cartID, ordered)
	return err
}

// isGone reports whether err means that a cart has expired or was erased.
func isGone(err error) bool {
	problem := client.ProblemTypeOf(err)
	return problem == client.ProblemCartNotFound || problem == client.ProblemCartExpired
}
