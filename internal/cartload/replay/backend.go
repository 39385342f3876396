package replay

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api/shop"
	"cartd/internal/base/retry"
)

// ShopOptions make a replay act as the shop's back end. The servers then get prices and totals from its endpoints.
type ShopOptions struct {
	Listen    string // address of /catalog and /quote; if empty, the rows are sent with their prices instead
	Endpoints *shop.Endpoints
	Outage    time.Duration // how long the endpoints are down after half of the rows
}

// backEnd serves the shop's endpoints, and simulates their outage.
type backEnd struct {
	ShopOptions
	catalog  catalog
	outageAt int64 // the row that starts the outage

	rows, rowsInOutage       atomic.Int64
	received                 atomic.Int64 // requests of any kind
	lookups, quotes, dropped atomic.Int64
	downUntil                atomic.Pointer[time.Time]
}

// serve starts the endpoints. stop closes their connections and waits for the listener.
func (b *backEnd) serve() (stop func(), err error) {
	listener, err := net.Listen("tcp", b.Listen)
	if err != nil {
		return nil, fmt.Errorf("--shop-listen: %w", err)
	}
	mux := http.NewServeMux()
	mux.Handle("/catalog", b.Endpoints.Catalog(b.lookUp))
	mux.Handle("/quote", b.Endpoints.Quote(b.quote))
	server := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			b.received.Add(1)
			if b.outageLeft() > 0 {
				b.dropped.Add(1)
				panic(http.ErrAbortHandler) // closes the connection without a response, but keeps the port
			}
			mux.ServeHTTP(w, r)
		}),
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // a failure shows as missing totals
	return func() {
		_ = server.Close()
		serving.Wait()
	}, nil
}

func (b *backEnd) lookUp(_ context.Context, r shop.CatalogRequest) (response shop.CatalogResponse, _ error) {
	b.lookups.Add(1)
	for _, item := range r.Items {
		if p, ok := b.catalog[item.SKU]; ok && r.Currency == currency {
			response.Items = append(response.Items, shop.Product{SKU: item.SKU, UnitPrice: p.price, Title: p.title})
		}
	}
	return response, nil
}

func (b *backEnd) quote(_ context.Context, r shop.QuoteRequest) (shop.QuoteResponse, error) {
	b.quotes.Add(1)
	return shop.QuoteResponse{Adjustments: adjustmentsFor(r.Cart.TotalQuantity, r.Cart.Subtotal.Amount)}, nil
}

// countRow notes that a row is about to be sent, and starts the outage when it is due.
func (b *backEnd) countRow() {
	if b.rows.Add(1) == b.outageAt {
		b.downUntil.Store(new(time.Now().Add(b.Outage)))
	}
	if b.outageLeft() > 0 {
		b.rowsInOutage.Add(1)
	}
}

// outageLeft returns the remaining time of the outage. It is not positive while the endpoints are up.
func (b *backEnd) outageLeft() time.Duration {
	if until := b.downUntil.Load(); until != nil {
		return time.Until(*until)
	}
	return 0
}

// awaitUp waits for the end of an outage that outlasts the rows.
func (b *backEnd) awaitUp(ctx context.Context) {
	if left := b.outageLeft(); left > 0 {
		retry.Sleep(ctx, left)
	}
}

// misconfigured explains why no quote has reached the endpoint, or returns nil if one has.
func (b *backEnd) misconfigured() error {
	switch {
	case b.quotes.Load() > 0:
		return nil
	case b.received.Load() == b.dropped.Load():
		return fmt.Errorf("no node called the endpoints at %s: start the nodes with a --catalog-url and a --quote-url that end in /catalog and /quote",
			b.Listen)
	case b.lookups.Load() > 0:
		return fmt.Errorf("no node called /quote at %s: check the nodes' --quote-url", b.Listen)
	}
	return fmt.Errorf("the endpoints at %s rejected every request: check that the paths are /catalog and /quote, and that --shop-secret-file is the nodes' --webhook-secret-file",
		b.Listen)
}
