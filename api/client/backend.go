package client

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// A BackEnd calls cartd with an API key. Create one with [NewBackEnd] and share it: it serves any number of carts, and is safe
// for concurrent use. Set its fields before the first call.
//
// Each method returns the body of the response, or an error. If cartd rejects the request, the error wraps a [*Problem].
// Network errors and temporary failures are retried under one idempotency key, so a write counts once. If a write still fails
// without a definite response, it may have been applied. To repeat it safely yourself, choose its key with [Header].
//
// A BackEnd stores no cart state. Each cart that it returns has a [Cart.Context]; pass that to [Seen] in the next call.
type BackEnd struct {
	// HTTP sends the requests. If nil, http.DefaultClient is used, with a larger pool of connections unless the program has replaced
	// its transport. See [CheckRedirect] for the handling of redirects.
	HTTP HttpRequestDoer
	// Patience is how long a request is retried. If zero, a request is retried until its context's deadline, or for 10
	// seconds if there is no deadline. Retries always stop when the request's context is done.
	Patience time.Duration

	nodes           *nodes
	key             string
	scheme          string // of the Authorization header
	token, customer string // identify the shopper, with the scheme Shopper
}

// NewBackEnd returns a client for the cartd at url, such as "http://127.0.0.1:8080". The scope of apiKey decides which methods
// it may call. NewBackEnd sends no request.
//
// Without a load balancer, list several nodes in url, separated by commas. The client uses one until it fails, and then the next.
func NewBackEnd(url, apiKey string) (*BackEnd, error) {
	nodes, err := parseNodes(url)
	if err != nil {
		return nil, err
	}
	words := strings.Fields(apiKey)
	if len(words) != 1 {
		return nil, errors.New("client: the API key is empty or has several words; use the first line that `cartd apikey` prints")
	}
	return &BackEnd{nodes: nodes, key: words[0], scheme: "Bearer"}, nil
}

// ForGuest returns a copy of b with only the rights of the guest whose cart has this token. With an empty token, the copy can
// only create a cart. b's key needs the scope storefront.
func (b *BackEnd) ForGuest(token string) *BackEnd { return b.forShopper(token, "") }

// ForCustomer returns a copy of b with only the rights of a customer. b's key needs the scope storefront.
func (b *BackEnd) ForCustomer(id CustomerID) *BackEnd { return b.forShopper("", id) }

func (b *BackEnd) forShopper(token, customer string) *BackEnd {
	shopper := *b
	shopper.scheme, shopper.token, shopper.customer = "Shopper", token, customer
	return &shopper
}

// DeriveSecret derives a 32-byte secret from the API key and purpose. The secret reveals nothing about the key, and is the same on
// all servers with that key. Package shop uses it to encrypt a cookie. DeriveSecret sends no request.
func (b *BackEnd) DeriveSecret(purpose string) []byte {
	mac := hmac.New(sha256.New, []byte("cartd secret for "+b.key)) // the prefix keeps the HMAC key distinct from the stored key hash
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

// Seen returns a [RequestEditorFn] that sends a [Cart.Context]. The response is then at least as recent as that cart, a removal
// affects only the units that the cart showed, and a checkout has exactly its lines. An empty context is not sent.
func Seen(cartContext string) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error {
		setDefault(r.Header, "Cart-Context", cartContext)
		return nil
	}
}

// A call describes a request of a [BackEnd].
type call struct {
	method  string
	path    string   // with a {name} for each of ids, and with any query
	ids     []string // may come from a shopper
	body    any      // nil if the request has none
	editors []RequestEditorFn
}

// fetch makes a call, and decodes the response's body.
func fetch[T any](ctx context.Context, b *BackEnd, c call) (*T, error) {
	header, body, err := b.send(ctx, c)
	if err != nil {
		return nil, err
	}
	result := new(T)
	if err := json.Unmarshal(body, result); err != nil {
		return nil, fmt.Errorf("%s %s: cannot decode the response: %w", c.method, c.path, err)
	}
	setContext(result, header)
	return result, nil
}

// perform makes a call whose response has no body.
func perform(ctx context.Context, b *BackEnd, c call) error {
	_, _, err := b.send(ctx, c)
	return err
}

// send makes a call, and returns the header and the body of the response.
func (b *BackEnd) send(ctx context.Context, c call) (http.Header, []byte, error) {
	r, err := b.request(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	response, body, err := sender{http: b.HTTP, patience: b.Patience, route: b.nodes.route()}.send(r)
	if response == nil {
		return nil, nil, err
	}
	defer response.Body.Close()

	fillReport(r, response.Header)
	if p, ok := errors.AsType[*Problem](err); ok && p.Cart != nil {
		setContext(p.Cart, response.Header)
	}
	return response.Header, body, err
}

// request builds the request of a call, without a node's address.
func (b *BackEnd) request(ctx context.Context, c call) (*http.Request, error) {
	if b.nodes == nil {
		return nil, errors.New("client: the BackEnd has no URL; create it with NewBackEnd")
	}
	path := c.path
	for _, id := range c.ids {
		if slices.Contains([]string{"", ".", ".."}, id) { // the URL would name another route, such as the whole cart
			return nil, localProblem(ProblemValidationFailed, http.StatusUnprocessableEntity, fmt.Sprintf("%q is not a valid ID or code.", id))
		}
		path = expand(path, id)
	}

	r, err := newRequest(ctx, c.method, path, c.body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", b.scheme+" "+b.key)
	setDefault(r.Header, "Cart-Token", b.token)
	setDefault(r.Header, "Cart-Customer", b.customer)
	for _, edit := range c.editors {
		if err := edit(ctx, r); err != nil {
			return nil, err
		}
	}

	for name, values := range r.Header {
		if slices.ContainsFunc(values, changesInTransit) {
			return nil, localProblem(ProblemMalformedRequest, http.StatusBadRequest, name+" must not have control characters or outer spaces.")
		}
	}
	return r, nil
}

// changesInTransit reports whether HTTP would reject or trim a header's value. Trimming could give two customers one cart.
func changesInTransit(value string) bool {
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	return strings.ContainsFunc(value, isControl) || strings.Trim(value, " ") != value
}

// localProblem returns the error for an invalid request that the client rejects without sending it.
func localProblem(problemType string, status int, detail string) *Problem {
	return &Problem{Type: problemType, Status: status, Title: http.StatusText(status), Detail: detail}
}

// setContext copies a response's Cart-Context to the cart in its body, if it has one.
func setContext(body any, h http.Header) {
	seen := h.Get("Cart-Context")
	switch body := body.(type) {
	case *Cart:
		body.Context = seen
	case *CreatedCart:
		body.Context = seen
	case *MergedCart:
		body.Context = seen
	case *RestoredCart:
		body.Context = seen
	case *QuotedCart:
		body.Context = seen
	case *OperationResults:
		body.Cart.Context = seen
	}
}
