// Package sampleshop is the back end of the shop that `cartd serve --dev` and `cartd demo` show. It serves a catalog,
// a quote and a payment endpoint on loopback, and nodes call them as they would call a real shop's. A test bank stands in for
// the payment provider.
//
// Its SKUs start with [Prefix]. Nodes ask it only for the prices of carts that contain such a SKU, so it does not affect
// programs that use --dev with products of their own.
package sampleshop

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api/shop"
)

// Shop is a running sample shop. It starts with its sale on. Its methods are safe for concurrent use.
type Shop struct {
	url, secret string
	server      http.Server
	serving     sync.WaitGroup
	bank        bank

	saleEnded, down atomic.Bool
	limit           atomic.Int64
}

// Start starts a shop on a free loopback port, with a random secret. The caller must close it.
func Start() (*Shop, error) {
	key := make([]byte, 32)
	rand.Read(key)
	s := &Shop{secret: "whsec_" + base64.StdEncoding.EncodeToString(key)}
	s.limit.Store(InitialLimit)
	endpoints, err := shop.NewEndpoints(s.secret)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/catalog", endpoints.Catalog(func(_ context.Context, r shop.CatalogRequest) (shop.CatalogResponse, error) {
		return lookup(r, !s.saleEnded.Load(), s.limit.Load()), nil
	}))
	mux.Handle("/quote", endpoints.Quote(func(_ context.Context, r shop.QuoteRequest) (shop.QuoteResponse, error) {
		return quote(r.Cart), nil
	}))
	mux.Handle("/payment", endpoints.Payment(s.servePayment))
	mux.HandleFunc(BankPath, s.ServeBank)
	s.server.ReadHeaderTimeout = 5 * time.Second
	s.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.down.Load() {
			http.Error(w, "the sample shop was taken down", http.StatusServiceUnavailable)
			return
		}
		mux.ServeHTTP(w, r)
	})

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("cannot start the sample shop: %w", err)
	}
	s.url = "http://" + l.Addr().String()
	s.serving.Go(func() { _ = s.server.Serve(l) }) // if it fails, nodes log that the shop does not respond
	return s, nil
}

// Close stops the shop and closes its connections.
func (s *Shop) Close() error {
	defer s.serving.Wait()
	return s.server.Close()
}

// CatalogURL returns the URL of the catalog endpoint.
func (s *Shop) CatalogURL() string { return s.url + "/catalog" }

// QuoteURL returns the URL of the quote endpoint.
func (s *Shop) QuoteURL() string { return s.url + "/quote" }

// PaymentURL returns the URL of the payment endpoint.
func (s *Shop) PaymentURL() string { return s.url + "/payment" }

// Secret returns the secret with which requests must be signed, in the form of --webhook-secret-file.
func (s *Shop) Secret() string { return s.secret }

// SetSale starts or ends the sale. Nodes may use the previous price for up to [TTL].
func (s *Shop) SetSale(on bool) { s.saleEnded.Store(!on) }

// SetLimit sets the sales limit of [LimitedSKU], which includes past sales. Nodes may use the previous limit for up to [TTL].
func (s *Shop) SetLimit(limit int64) { s.limit.Store(limit) }

// SetDown makes all endpoints respond with 503, or brings them back.
func (s *Shop) SetDown(down bool) { s.down.Store(down) }
