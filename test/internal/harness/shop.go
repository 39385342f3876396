package harness

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/testutil/filetest"
)

// The amounts that a [Shop] charges for each unit and for each cart.
const (
	ShopPrice    = 1400
	ShopShipping = 490
)

// Shop is a shop's back end that sells every SKU.
type Shop struct {
	Lookups, Quotes atomic.Int64 // requests that reached the endpoints

	url, secretFile string
	intercept       atomic.Pointer[Interceptor]
}

// An Interceptor handles a request to /catalog or /quote in place of the endpoint, which it may call.
type Interceptor func(w http.ResponseWriter, r *http.Request, endpoint http.Handler)

// NewWebhookSecret returns a random secret for --webhook-secret-file.
func NewWebhookSecret() string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
}

// StartShop starts a shop whose catalog may be cached for ttl seconds.
func StartShop(t testing.TB, ttl int) *Shop {
	t.Helper()
	secret := NewWebhookSecret()
	endpoints, err := shop.NewEndpoints(secret)
	NoError(t, err)
	s := &Shop{secretFile: filetest.New(t, secret)}
	mux := http.NewServeMux()
	mux.Handle("/catalog", endpoints.Catalog(func(_ context.Context, r shop.CatalogRequest) (shop.CatalogResponse, error) {
		s.Lookups.Add(1)
		response := shop.CatalogResponse{TTL: &ttl}
		for _, item := range r.Items {
			response.Items = append(response.Items, shop.Product{SKU: item.SKU, Options: item.Options, UnitPrice: ShopPrice, Title: item.SKU})
		}
		return response, nil
	}))
	mux.Handle("/quote", endpoints.Quote(func(context.Context, shop.QuoteRequest) (shop.QuoteResponse, error) {
		s.Quotes.Add(1)
		return shop.QuoteResponse{Adjustments: []shop.Adjustment{{Type: shop.Shipping, Label: "Standard", Amount: ShopShipping}}}, nil
	}))
	s.Intercept(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept := *s.intercept.Load(); intercept != nil {
			intercept(w, r, mux)
		} else {
			mux.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections() // ends hung requests
		server.Close()
	})
	s.url = server.URL
	return s
}

// CatalogArgs returns the flags of a node that uses only the shop's catalog.
func (s *Shop) CatalogArgs() []string {
	return []string{"--catalog-url", s.url + "/catalog", "--webhook-secret-file", s.secretFile}
}

// Args returns the flags of a node that uses both endpoints.
func (s *Shop) Args() []string { return append(s.CatalogArgs(), "--quote-url", s.url+"/quote") }

// Intercept passes all further requests to f, or to the endpoints again if f is nil.
func (s *Shop) Intercept(f Interceptor) { s.intercept.Store(&f) }

// Hang is an [Interceptor] that never responds.
func Hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body) // the server notices a closed connection only after the body
	<-r.Context().Done()
}

// Decode returns the response's body as a T.
func Decode[T any](t testing.TB, a Response) (v T) {
	t.Helper()
	if err := json.Unmarshal(a.Body, &v); err != nil {
		t.Fatalf("%v: %s", err, a.Body)
	}
	return v
}

// ExpectedTotal returns the body of a request that opens a checkout for an amount in EUR.
func ExpectedTotal(amount int64) string {
	return fmt.Sprintf(`{"expected_total":{"amount":%d,"currency":"EUR"}}`, amount)
}

// Quote requests a quote for the cart. It returns the quote, and the headers that open a checkout for the quoted cart.
func (p *Process) Quote(c HeldCart, headers ...string) (quote client.Quote, opening []string) {
	p.T.Helper()
	a := Expect(p.T, http.StatusOK, p, "POST", c.Path()+"/quote", "", append(headers, c.As...)...)
	return Decode[client.QuotedCart](p.T, a).Quote, append([]string{"Cart-Context", a.Header.Get("Cart-Context")}, c.As...)
}
