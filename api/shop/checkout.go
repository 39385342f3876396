package shop

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"unicode"
	"unicode/utf8"

	"cartd/api/client"
)

var errNoQuote = errors.New("shop: the form has no quote; put the result of Shopper.FormState, called after Shopper.Quote, in its field " + formField)

// OpenCheckout freezes the lines and the total that the form's page showed. The form must have a [Shopper.FormState] from after
// [Shopper.Quote]. If the cart, its prices or its address have changed since, the error is [client.ProblemCheckoutConflict]; show the
// cart again.
//
// If the form is submitted again, even after the payment, the result is the same checkout in its current state.
func (s *Shopper) OpenCheckout(ctx context.Context) (*client.Checkout, error) {
	if err := s.checkOrigin(); err != nil {
		return nil, err
	}
	conflict := reject(client.ProblemCheckoutConflict, http.StatusConflict, cartChanged)
	form := s.form()
	if form.garbled {
		return nil, conflict
	}
	if form.Opening == nil {
		return nil, errNoQuote
	}
	own, err := s.load(ctx)
	if err != nil {
		return nil, err
	}

	if s.hidesDetails { // the checkout would have them
		return nil, reject(client.ProblemCheckoutUnavailable, http.StatusServiceUnavailable, "An earlier checkout cannot be read. Try again.")
	}

	isCurrent := own != nil && own.ID == form.CartID
	var api *client.BackEnd
	if isCurrent {
		api = own.api
	} else if g, ok := s.cookies.guest(form.CartID); ok && g.Bought {
		api = s.store.backEnd.ForGuest(g.Token) // this may be a resubmission of the form that bought the cart
	} else {
		return nil, conflict
	}

	quote := client.Quote{ID: form.Opening.QuoteID, Total: form.Opening.Total, LineItemIDs: form.Opening.LineItemIDs}
	key := deriveKey(form.Key, "checkout")
	checkout, err := api.OpenCheckout(ctx, form.CartID, client.Seen(form.Context), client.ExpectQuote(quote), withKey(key))
	if isForeignContext(err) || isGone(err) {
		return nil, conflict
	}
	if err != nil {
		explainToShopper(err)
		return nil, err
	}
	if isCurrent {
		s.rememberCheckout(own, checkout)
	}
	return checkout, nil
}

// explainToShopper gives a rejected opening the detail of its quote's first error, if it has one. cartd's own detail refers
// developers to the quote, and the cart's page does not show the errors that only an opening reports.
func explainToShopper(err error) {
	p := Rejection(err)
	if p == nil || p.Quote == nil || len(p.NotForSale) > 0 { // that detail names the products
		return
	}

	for _, m := range p.Quote.Messages {
		if m.Severity == "error" && m.Code != "price_missing" && m.Detail != "" {
			p.Detail = asSentence(m.Detail)
			return
		}
	}
}

// asSentence capitalizes text, and ends it with a period unless it has its own punctuation.
func asSentence(text string) string {
	if text == "" {
		return ""
	}

	first, size := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	text = string(unicode.ToUpper(first)) + text[size:]
	if unicode.Is(unicode.Sentence_Terminal, last) {
		return text
	}
	return text + "."
}

// Checkout returns one of the shopper's checkouts. For another shopper's checkout, the error is [client.ProblemCheckoutNotFound]. A
// guest can read a completed checkout until the next purchase or logout, and can therefore reorder only the latest purchase.
func (s *Shopper) Checkout(ctx context.Context, id string) (*client.Checkout, error) {
	return asOwner(s, id, func(api *client.BackEnd) (*client.Checkout, error) { return forReading(api).GetCheckout(ctx, id) })
}

// CancelCheckout cancels a checkout that the shopper will not pay, and its pending payment.
func (s *Shopper) CancelCheckout(ctx context.Context, id string) (*client.Checkout, error) {
	if err := s.checkOrigin(); err != nil {
		return nil, err
	}
	return asOwner(s, id, func(api *client.BackEnd) (*client.Checkout, error) { return api.CancelCheckout(ctx, id) })
}

// asOwner makes a request for a checkout with each of the browser's credentials, until one has access.
func asOwner[T any](s *Shopper, checkoutID string, request func(*client.BackEnd) (*T, error)) (*T, error) {
	notFound := reject(client.ProblemCheckoutNotFound, http.StatusNotFound, "There is no such checkout.")
	if !word.MatchString(checkoutID) {
		return nil, notFound
	}

	var owners []*client.BackEnd
	if s.customer != "" {
		owners = append(owners, s.store.backEnd.ForCustomer(s.customer))
	}
	guests := s.cookies.guests()
	slices.Reverse(guests) // the checkout most likely belongs to the latest cart
	for _, g := range guests[:min(len(guests), maxGuests)] {
		owners = append(owners, s.store.backEnd.ForGuest(g.Token))
	}

	for _, api := range owners {
		if result, err := request(api); !isGone(err) {
			return result, err
		}
	}
	return nil, notFound
}
