package shop

import (
	"context"
	"net/http"
	"time"

	"cartd/api/client"
)

// readPatience limits the retries of a read, so that a page does not wait long while cartd is down.
const readPatience = 2 * time.Second

// A Shopper reads and changes the cart of the guest or customer who sent one request. It has only that user's rights, so it is safe
// to pass it IDs from a form or a URL.
//
// A guest's first change creates a cart and sets a cookie. If that cart expires or is bought, the next change creates a new cart.
// After a login, the first method that reads or changes the cart merges the guest's cart into the customer's; see [Shopper.Merge].
//
// Any method can set cookies, so call it before you write the response. Like its [http.ResponseWriter], a Shopper is not safe for
// concurrent use. Pass errors to [Rejection] to learn whether they are meant for the shopper.
type Shopper struct {
	store    *Storefront
	request  *http.Request
	customer string
	cookies  cookies

	shown    formState // the cart or quote last returned to the caller
	commands int       // the number of keys that nextKey has returned
	created  string    // the ID of the guest cart that this shopper has created, if any

	hidesDetails bool // the guest's cart may have been sold; see [Shopper.noticeSales]
}

// An ownCart is the shopper's cart and a client that may change it.
type ownCart struct {
	*client.Cart
	api       *client.BackEnd // has the shopper's rights
	contextID string          // the cart's ID, or customerCart
}

// Cart returns the shopper's cart with its stored prices; [Shopper.Quote] updates them. Cart never creates a cart. If a guest has no
// cart, the result is an empty cart without an ID.
func (s *Shopper) Cart(ctx context.Context) (*client.Cart, error) {
	own, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	if own == nil {
		return &client.Cart{State: client.CartStateActive, Currency: s.store.currency, Subtotal: s.zero()}, nil
	}
	if s.shown.Opening == nil { // keep the quote if the page also reads the cart, for example for a badge
		s.show(own.Cart)
	}
	return s.conceal(own.Cart), nil
}

// Quote is like [Shopper.Cart], but brings the prices up to date, and adds the total with its discounts, shipping and tax. Show the
// quote's messages too: one with [client.SeverityError] prevents a checkout. A message with a LineItemID may not name its product, so
// show it beside that line. The total is nil if a price is unknown. If the quote has Prices, show those
// and its Subtotal instead of the cart's.
//
// To buy only some lines, pass their IDs. An empty list that is not nil is rejected.
func (s *Shopper) Quote(ctx context.Context, lineItemIDs ...string) (*client.QuotedCart, error) {
	own, err := s.load(ctx)
	if err != nil {
		return nil, err
	}
	if own == nil {
		s.shown = formState{Opening: new(opening)}
		quote := client.Quote{Subtotal: new(s.zero()), Total: new(s.zero())}
		return &client.QuotedCart{State: client.CartStateActive, Currency: s.store.currency, Subtotal: s.zero(), Quote: quote}, nil
	}

	editors := []client.RequestEditorFn{client.Seen(own.Context)}
	if lineItemIDs != nil {
		editors = append(editors, client.SelectLines(lineItemIDs...))
	}
	quoted, err := own.api.QuoteCart(ctx, own.ID, editors...)
	if err != nil {
		return nil, err
	}
	quote := quoted.Quote
	s.shown = formState{CartID: quoted.ID, Context: quoted.Context, Opening: &opening{quote.ID, quote.Total, quote.LineItemIDs}}
	if s.hidesDetails {
		quoted.Email, quoted.Note, quoted.ShippingOption, quoted.ShippingAddress, quoted.BillingAddress = nil, nil, nil, nil, nil
	}
	return quoted, nil
}

func (s *Shopper) zero() client.Money { return client.Money{Currency: s.store.currency} }

func (s *Shopper) show(cart *client.Cart) {
	s.shown = formState{CartID: cart.ID, Context: cart.Context}
}

// load returns the shopper's cart, or nil if a guest has none.
func (s *Shopper) load(ctx context.Context) (*ownCart, error) {
	if s.customer == "" {
		return s.loadGuest(ctx)
	}
	// If cartd rejects the merge, as for carts far over the limits, the customer must still be able to shop.
	if _, err := s.Merge(ctx); err != nil && Rejection(err) == nil {
		return nil, err
	}
	return s.readCustomer(ctx)
}

func (s *Shopper) readCustomer(ctx context.Context) (*ownCart, error) {
	api := s.store.backEnd.ForCustomer(s.customer)
	cart, err := withContext(s.cookies.context(customerCart), func(seen string) (*client.Cart, error) {
		return forReading(api).GetMyCart(ctx, s.store.currency, client.Seen(seen))
	})
	if err != nil {
		return nil, err
	}
	return &ownCart{cart, api, customerCart}, nil
}

// forReading returns a copy of api that retries for at most readPatience.
func forReading(api *client.BackEnd) *client.BackEnd {
	reader := *api
	if reader.Patience == 0 || reader.Patience > readPatience {
		reader.Patience = readPatience
	}
	return &reader
}

// withContext makes a request with the context from a cookie, and repeats it without one if cartd cannot use that context.
func withContext[T any](seen string, request func(seen string) (*T, error)) (*T, error) {
	result, err := request(seen)
	problem := client.ProblemTypeOf(err)
	isBehind := problem == client.ProblemContextUnavailable
	isUnusable := isBehind || problem == client.ProblemMalformedRequest || problem == client.ProblemValidationFailed ||
		problem == client.ProblemCustomerErased
	if seen == "" || !isUnusable {
		return result, err
	}

	result, second := request("")
	if isBehind && client.ProblemTypeOf(second) == client.ProblemCartNotFound {
		return nil, err // the node may not have received the cart yet, so the browser must not forget it
	}
	return result, second
}
