package shop_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"cartd/api/client"
	"cartd/api/shop"
)

const (
	secret      = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	otherSecret = "whsec_ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
	lookupMug   = `{"type":"catalog.lookup","currency":"EUR","items":[{"sku":"MUG","options":{"color":"blue"}}]}`
)

// signed returns a request as cartd sends it.
func signed(secret string, at time.Time, body string) *http.Request {
	signer, err := standardwebhooks.NewWebhook(secret)
	must(err)
	signature, err := signer.Sign("msg_1", at, []byte(body))
	must(err)
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Webhook-Id", "msg_1")
	r.Header.Set("Webhook-Timestamp", strconv.FormatInt(at.Unix(), 10))
	r.Header.Set("Webhook-Signature", signature)
	return r
}

func respond(h http.Handler, r *http.Request) (int, string) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, strings.TrimSpace(w.Body.String())
}

func post(h http.Handler, body string) (int, string) {
	return respond(h, signed(secret, time.Now(), body))
}

// newEndpoints returns endpoints and their log.
func newEndpoints(secrets string) (*shop.Endpoints, *bytes.Buffer) {
	e, err := shop.NewEndpoints(secrets)
	must(err)
	log := new(bytes.Buffer)
	e.Logger = slog.New(slog.NewTextHandler(log, nil))
	return e, log
}

func sellNothing(context.Context, shop.CatalogRequest) (shop.CatalogResponse, error) {
	return shop.CatalogResponse{}, nil
}

func TestSecrets(t *testing.T) {
	for _, bad := range []string{"", "# only a comment\n", "whsec_", "whsec_!!", strings.TrimPrefix(secret, "whsec_")} {
		if _, err := shop.NewEndpoints(bad); err == nil {
			t.Errorf("secret %q was accepted", bad)
		}
	}
	e, _ := newEndpoints("# new\n" + strings.TrimRight(otherSecret, "=") + "\r\n" + secret + " # old\n")
	for _, s := range []string{secret, otherSecret} {
		if status, body := respond(e.Catalog(sellNothing), signed(s, time.Now(), lookupMug)); status != 200 || body != `{"items":[]}` {
			t.Errorf("during a rotation: %d %s", status, body)
		}
	}
	if status, _ := post(new(shop.Endpoints).Catalog(sellNothing), lookupMug); status != 401 {
		t.Errorf("endpoints without a secret responded with %d, want 401", status)
	}
}

func TestRejectedRequests(t *testing.T) {
	e, _ := newEndpoints(secret)
	e.MaxBody = 1000
	h := e.Catalog(func(context.Context, shop.CatalogRequest) (shop.CatalogResponse, error) {
		t.Error("a rejected request reached the shop's function")
		return shop.CatalogResponse{}, nil
	})
	now := time.Now()
	edited := signed(secret, now, strings.Replace(lookupMug, "MUG", "TEE", 1))
	edited.Header = signed(secret, now, lookupMug).Header
	for name, c := range map[string]struct {
		request *http.Request
		status  int
		text    string
	}{
		"GET":          {httptest.NewRequest(http.MethodGet, "/", nil), 405, "POST"},
		"unsigned":     {httptest.NewRequest(http.MethodPost, "/", strings.NewReader(lookupMug)), 401, "not signed"},
		"other secret": {signed(otherSecret, now, lookupMug), 401, "does not match"},
		"edited":       {edited, 401, "does not match"},
		"old":          {signed(secret, now.Add(-time.Hour), lookupMug), 401, "clocks"},
		"large":        {signed(secret, now, lookupMug+strings.Repeat(" ", 1000)), 413, "1000 bytes"},
		"not JSON":     {signed(secret, now, "<html>"), 400, "invalid character"},
		"wrong shape":  {signed(secret, now, `{"type":"catalog.lookup","items":7}`), 400, "items"},
		"swapped URLs": {signed(secret, now, `{"type":"cart.quote"}`), 400, "--quote-url"},
	} {
		if status, body := respond(h, c.request); status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s: got %d %q, want %d with %q", name, status, body, c.status, c.text)
		}
	}
}

// Nil and empty options mean different things to cartd, and so do a missing and a zero maximum.
func TestCatalogKeepsEmptyValues(t *testing.T) {
	e, _ := newEndpoints(secret)
	_, body := post(e.Catalog(func(_ context.Context, r shop.CatalogRequest) (shop.CatalogResponse, error) {
		return shop.CatalogResponse{TTL: new(0), Items: []shop.Product{
			{SKU: "MUG"},
			{SKU: "MUG", Options: map[string]string{}, MaxQuantity: new(int64(0))},
			{SKU: r.Items[0].SKU, Options: r.Items[0].Options, UnitPrice: 1400, Title: r.Currency},
		}}, nil
	}), lookupMug)
	const want = `{"items":[{"sku":"MUG","unit_price":0},{"sku":"MUG","options":{},"unit_price":0,"max_quantity":0},` +
		`{"sku":"MUG","options":{"color":"blue"},"unit_price":1400,"title":"EUR"}],"ttl":0}`
	if body != want {
		t.Errorf("got  %s\nwant %s", body, want)
	}
}

func TestErrorsAreLoggedButNotSent(t *testing.T) {
	e, log := newEndpoints(secret)
	status, body := post(e.Quote(func(context.Context, shop.QuoteRequest) (shop.QuoteResponse, error) {
		return shop.QuoteResponse{}, errors.New("password hunter2 rejected")
	}), `{"type":"cart.quote","purpose":"display","cart":{}}`)
	if status != 500 || strings.Contains(body, "hunter2") || !strings.Contains(log.String(), "hunter2") {
		t.Errorf("response %d %q, log %q", status, body, log)
	}
}

func TestWebhook(t *testing.T) {
	e, _ := newEndpoints(secret)
	var got []string
	record := func(name string) func(context.Context, shop.Event[client.Checkout]) error {
		return func(_ context.Context, e shop.Event[client.Checkout]) error {
			got = append(got, fmt.Sprint(name, " ", e.ID, " ", e.Data.ID, " ", e.Timestamp.Year()))
			return nil
		}
	}
	h := e.Webhook(shop.Webhooks{
		CheckoutCompleted: record("completed"), CheckoutCanceled: record("canceled"), CheckoutExpired: record("expired"),
		CartAbandoned: func(context.Context, shop.Event[client.Cart]) error { return errors.New("no mail server") },
	})
	for kind, want := range map[string]int{
		"checkout.opened": 204, "checkout.completed": 204, "checkout.cancelled": 204, "checkout.expired": 204,
		"cart.abandoned": 500, "checkout.invented": 204, "cart.quote": 400, "payment": 400,
	} {
		if status, body := post(h, `{"type":"`+kind+`","timestamp":"2026-03-01T12:00:00Z","data":{"id":"`+kind+`"}}`); status != want {
			t.Errorf("%s: got %d %s, want %d", kind, status, body, want)
		}
	}
	slices.Sort(got)
	want := []string{"canceled msg_1 checkout.cancelled 2026", "completed msg_1 checkout.completed 2026", "expired msg_1 checkout.expired 2026"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestQuoteWithPricesAndInvoiceData(t *testing.T) {
	e, _ := newEndpoints(secret)
	h := e.Quote(func(_ context.Context, r shop.QuoteRequest) (q shop.QuoteResponse, _ error) {
		for _, line := range r.Cart.LineItems {
			if line.BackEndPrice == nil {
				q.Prices = append(q.Prices, shop.Price{LineItemID: line.ID, UnitPrice: 0})
			}
		}
		metadata := map[string]string{"exempt_in": (*r.Cart.BillingAddress.TaxID)[:2]}
		q.Adjustments = []shop.Adjustment{{Type: shop.Tax, Label: "VAT", Metadata: &metadata}}
		return q, nil
	})
	status, body := post(h, `{"type":"cart.quote","purpose":"checkout","cart":{
		"line_items":[{"id":"mug"},{"id":"gift","back_end_price":true}],"billing_address":{"country":"AT","tax_id":"ATU00000000"}}}`)
	const want = `{"adjustments":[{"type":"tax","label":"VAT","amount":0,"metadata":{"exempt_in":"AT"}}],` +
		`"prices":[{"line_item_id":"mug","unit_price":0}]}`
	if status != http.StatusOK || body != want {
		t.Errorf("got %d %s, want %s", status, body, want)
	}
}
