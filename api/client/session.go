package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A Session sends one client's requests for one cart: a cart that it creates, the cart whose Token it has, or a
// customer's cart. It implements [HttpRequestDoer]. A server that handles many carts uses a [BackEnd] instead.
//
// The zero value is ready to use. A Session is not safe for concurrent use by multiple goroutines. To resume with the
// same cart later, save Token and Context.
type Session struct {
	// HTTP sends the requests. If nil, http.DefaultClient is used. See [CheckRedirect] for the handling of redirects.
	HTTP HttpRequestDoer
	// Token is the guest cart's secret token. Creating a cart sets it.
	Token string
	// Context is the Cart-Context of the latest response, or of the latest cart that Follow yielded. It identifies the
	// changes that this client has seen. A node that lacks those changes returns context-unavailable. If that error
	// persists, clear Context to read the node's current state.
	Context string
	// Patience is how long a request is retried. If zero, a request is retried until its context's deadline, or for 10
	// seconds if there is no deadline. Retries always stop when the request's context is done.
	Patience time.Duration
	// JWT authenticates a customer. Replace it before it expires. Call [Session.Merge] to keep the contents of the
	// guest cart.
	JWT string
	// Customer is the customer's ID. A back end that sends an API key sets it instead of JWT.
	Customer string
	// ShopperKey is a storefront API key, for a server that acts for the shopper whom Token or Customer identifies. The
	// session then has exactly that shopper's rights, and is not rate limited by the server's address. A session with a
	// JWT does not use it.
	ShopperKey string
}

// Do sends r with the session's credentials and context, and updates the session from the response. If the server
// rejects the request, Do returns a [*Problem].
//
// Do retries after network errors and temporary failures, including load balancer errors, for as long as
// [Session.Patience] allows. It waits for Retry-After plus some jitter, and returns immediately if Retry-After exceeds the
// remaining time. A request that has a body but no GetBody is sent only once.
//
// If a write fails without a definite response from the server, it may still have been applied.
func (s *Session) Do(r *http.Request) (*http.Response, error) {
	s.setCustomerHeaders(r.Header)
	if !creates(r) && !s.previewsCustomerCart(r) {
		setDefault(r.Header, "Cart-Token", s.Token)
		setDefault(r.Header, "Cart-Context", s.Context)
		if r.Header.Get("Cart-Context") == "" {
			r.Header.Del("Prefer") // without a context, the server cannot check that a minimal response would update the copy
		}
	}

	response, body, err := sender{http: s.HTTP, patience: s.Patience}.send(r)
	if err == nil {
		return response, s.updateFrom(r, response, body)
	}
	// customer-erased clears the context, because the next cart is a new one.
	replacesContext := includesCart(err) || ProblemTypeOf(err) == ProblemCustomerErased
	if replacesContext && response != nil {
		s.Context = response.Header.Get("Cart-Context")
	}
	return nil, err
}

// includesCart reports whether err is a Problem that contains the current cart.
func includesCart(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && p.Cart != nil
}

// updateFrom updates the session's token and context from a successful response.
func (s *Session) updateFrom(r *http.Request, response *http.Response, body []byte) error {
	switch {
	case s.previewsCustomerCart(r):
		return nil
	case merges(r) && r.URL.Query().Get("dry_run") != "true":
		s.Token = ""
	case creates(r):
		var c CreatedCart
		if err := json.Unmarshal(body, &c); err != nil {
			return err
		}
		if c.Token == "" {
			return errors.New("the response to creating a cart has no token")
		}
		s.Token, s.Context = c.Token, ""
	}
	// A cart can be returned without a context. Clear the old context then, or a later removal would miss the units
	// that this response showed.
	showsCart := response.StatusCode == http.StatusOK && response.Header.Get("ETag") != ""
	if seen := response.Header.Get("Cart-Context"); seen != "" || showsCart {
		s.Context = seen
	}
	return nil
}

// setDefault sets a header, unless value is empty or h already has that header.
func setDefault(h http.Header, name, value string) {
	if value != "" && h.Get(name) == "" {
		h.Set(name, value)
	}
}

// Header returns a [RequestEditorFn] that sets a header on one request.
func Header(name, value string) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error {
		r.Header.Set(name, value)
		return nil
	}
}

// Query returns a [RequestEditorFn] that sets a query parameter on one request.
func Query(name, value string) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error {
		query := r.URL.Query()
		query.Set(name, value)
		r.URL.RawQuery = query.Encode()
		return nil
	}
}

// Merge merges the session's guest cart into the cart of the customer that s.JWT or s.Customer identifies. After a
// successful merge, s tracks the customer's cart. carts must be a client that sends its requests through s.
func (s *Session) Merge(ctx context.Context, carts ClientWithResponsesInterface, guest CartID) (*MergedCart, error) {
	body := CartMerge{CartID: guest, Token: s.Token}
	if s.Context != "" {
		body.CartContext = new(s.Context)
	}
	response, err := carts.MergeCartWithResponse(ctx, nil, body)
	if err != nil {
		return nil, err
	}
	if response.JSON200 == nil {
		return nil, fmt.Errorf("%s: response does not contain the merged cart", response.Status())
	}
	return response.JSON200, nil
}

// setCustomerHeaders adds the customer's credentials and the shopper key to h, if the session has them.
func (s *Session) setCustomerHeaders(h http.Header) {
	if s.JWT != "" {
		setDefault(h, "Authorization", "Bearer "+s.JWT)
	}
	if s.ShopperKey != "" {
		setDefault(h, "Authorization", "Shopper "+s.ShopperKey)
	}
	setDefault(h, "Cart-Customer", s.Customer)
}

// previewsCustomerCart reports whether r reads the customer's cart while s still tracks a guest cart.
func (s *Session) previewsCustomerCart(r *http.Request) bool {
	return s.Token != "" && strings.HasSuffix(r.URL.Path, "/v1/me/cart")
}

// merges reports whether r is a merge request, including a dry run.
func merges(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/v1/me/cart/merge") }

// Minimal is a [RequestEditorFn] that asks the server to return only the changed lines instead of the whole cart. A
// program that uses it must keep a copy of the cart, and pass every cart that its [Session] receives to [Cart.Update].
func Minimal(_ context.Context, r *http.Request) error {
	r.Header.Set("Prefer", "return=minimal")
	return nil
}

// Update applies response to c. The response may be minimal or complete, and must be the next cart that the session
// received after c.
func (c *Cart) Update(response *Cart) {
	if response.RemovedLineItemIDs == nil {
		*c = *response
		return
	}
	outdated := make(map[string]bool)
	for _, id := range response.RemovedLineItemIDs {
		outdated[id] = true
	}
	for _, l := range response.LineItems {
		outdated[l.ID] = true
	}
	lines := slices.DeleteFunc(slices.Clone(c.LineItems), func(l LineItem) bool { return outdated[l.ID] })
	for _, l := range response.LineItems {
		at := len(lines)
		if l.Position != nil {
			at, l.Position = min(max(*l.Position, 0), at), nil
		}
		lines = slices.Insert(lines, at, l)
	}
	*c = *response
	c.LineItems, c.RemovedLineItemIDs = lines, nil
}

// EraseLineOptions is a [RequestEditorFn] that makes the erasure of a customer, a guest or a checkout remove the line options
// of all closed checkouts. By default, an order keeps them until its webhook has been delivered.
func EraseLineOptions(ctx context.Context, r *http.Request) error {
	return Query("erase_options", "true")(ctx, r)
}

// KeepLineOptions is a [RequestEditorFn] that makes the erasure of a customer, a guest or a checkout keep all line options.
func KeepLineOptions(ctx context.Context, r *http.Request) error {
	return Query("erase_options", "false")(ctx, r)
}
