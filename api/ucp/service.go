package ucp

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// CodePlaceholder is replaced with a cart's code in [Options.CartURL].
const CodePlaceholder = "{code}"

// Options configure a [Service]. Only Catalog is optional.
type Options struct {
	Carts  *cart.Service
	Quotes *quote.Service

	URL        string   // the nodes' public address
	CartURL    string   // the shop's page, with CodePlaceholder
	Currencies []string // the first is the default

	Catalog func() *rules.Catalogue // the products to publish
}

// Service handles the calls of agents. It is safe for concurrent use.
type Service struct {
	carts      *cart.Service
	quotes     *quote.Service
	url        string
	cartURL    string
	page       *url.URL // the base of relative image URLs
	currencies []string
	catalog    func() *rules.Catalogue
	searcher   searcher
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{
		carts: o.Carts, quotes: o.Quotes, url: strings.TrimSuffix(o.URL, "/"), cartURL: o.CartURL, currencies: o.Currencies,
		catalog: o.Catalog, searcher: newSearcher(), page: new(url.URL),
	}
	if page, err := url.Parse(o.CartURL); err == nil {
		s.page = page
	}
	return s
}

// Call is one operation that an agent has asked for, over either transport.
type Call struct {
	Release        string
	Operation      *Operation
	ID             string // of the cart, as the agent knows it
	IdempotencyKey string
	Body           []byte
	Durability     store.Durability
}

// Do runs a call that has passed [Call.Check], and returns the status and the JSON of its REST response. An outcome such as an
// unknown cart or a [Failure] is a response, and not an error.
func (s *Service) Do(ctx context.Context, c *Call) (status int, body []byte, err error) {
	status = http.StatusOK
	result, err := c.Operation.run(s, ctx, c)
	if failure, ok := errors.AsType[*Failure](err); ok {
		return failure.Status, failure.JSON(), nil
	}
	switch refused, ok := errors.AsType[refusal](err); {
	case ok:
		result = refused.response(c)
	case isGone(err):
		result = cartNotFound.response(c)
	case err != nil:
		return 0, nil, err
	case c.Operation == CreateCart:
		status = http.StatusCreated
	}
	return status, encode(result), nil
}

// Check returns an error unless c has an agent's profile URL, and the idempotency key that it needs. The URL is never fetched.
func (c *Call) Check(profile string) *Failure {
	const maxProfile = 2048
	u, err := url.Parse(profile)
	isURL := err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
	isInvisible := func(r rune) bool { return r <= ' ' || r > '~' }
	switch key := c.IdempotencyKey; {
	case !isURL || len(profile) > maxProfile:
		return &Failure{http.StatusBadRequest, codeInvalidProfile, `Send the URL of the agent's profile, of at most 2048 bytes, ` +
			`in the header UCP-Agent: profile="URL", or over MCP in meta["ucp-agent"].profile.`}
	case len(key) > rules.MaxOperationKey || strings.ContainsFunc(key, isInvisible):
		return invalidRequest(fmt.Sprintf("The idempotency key must be 1 to %d visible ASCII characters.", rules.MaxOperationKey))
	case key == "" && c.Operation == CancelCart:
		return invalidRequest("Canceling a cart requires an idempotency key.")
	}
	return nil
}

// ProfileIn returns the profile URL in a UCP-Agent header, which is a dictionary of RFC 8941, or "" if there is none.
func ProfileIn(header string) string {
	_, rest, _ := strings.Cut(header, `profile="`)
	profile, _, closed := strings.Cut(rest, `"`)
	if !closed {
		return ""
	}
	return profile
}

// idPrefix keeps an id from starting with a dash, which command-line clients take for a flag.
const idPrefix = "cart_"

// Ref is a cart's id together with the agent's key.
type Ref struct {
	Cart rules.ID
	Key  rules.Token
}

// ParseRef parses the id by which an agent knows a cart. A malformed id yields the zero Ref, which opens no cart.
func ParseRef(id string) Ref {
	code, prefixed := strings.CutPrefix(id, idPrefix)
	cartText, keyText, _ := strings.Cut(code, ".")
	cartID, idErr := rules.ParseID(cartText)
	key, keyErr := rules.ParseToken(keyText)
	if !prefixed || idErr != nil || keyErr != nil {
		return Ref{}
	}
	return Ref{cartID, key}
}

func (r Ref) code() string { return r.Cart.String() + "." + r.Key.String() }

func (r Ref) String() string { return idPrefix + r.code() }

func (r Ref) access() cart.Access { return cart.Access{AgentKey: &r.Key} }

// requestContext is the part of a request's context that cartd uses.
type requestContext struct {
	Currency string `json:"currency"`
}

func (s *Service) currencyFor(c requestContext) string {
	if currency := strings.ToUpper(c.Currency); slices.Contains(s.currencies, currency) {
		return currency
	}
	return s.currencies[0]
}

// decode parses a request's body. It ignores unknown fields.
func decode(body []byte, v any) error {
	err := json.Unmarshal(body, v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return invalid("the field %s has the wrong type", wrong.Field)
	}
	if err != nil {
		return invalid("the body must be a JSON object")
	}
	return nil
}

func encode(v any) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err) // unreachable: plain values are encoded into memory
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// imageURL returns text as the absolute URL that UCP requires, or "" if it is not a web address.
func (s *Service) imageURL(text string) string {
	if text == "" {
		return ""
	}
	u, err := s.page.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" {
		return ""
	}
	u.RawQuery = notInQuery.ReplaceAllStringFunc(u.RawQuery, url.PathEscape)
	return u.String()
}

// notInQuery matches the characters that browsers accept in a query, but RFC 3986 does not.
var notInQuery = regexp.MustCompile(`[^\w.~!$&'()*+,;=:@/?%-]`)
