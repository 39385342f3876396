//go:build e2e

package customer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// TestOfficeTickets answers "What is this charge?" and "Why can I not order?" for a shop whose quote endpoint has one
// delivery slot.
func TestOfficeTickets(t *testing.T) {
	t.Parallel()
	var checkoutQuotes atomic.Int64
	var holds atomic.Value
	holds.Store(`[{"key":"slot:monday","quantity":1,"limit":1}]`)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Purpose string }
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil || request.Purpose != "display" {
			checkoutQuotes.Add(1)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"adjustments":[],"holds":%s}`, holds.Load())
	}))
	defer endpoint.Close()
	m := harness.NewMerchant(t)
	args := m.Args("--data-dir", t.TempDir(), "--quote-url", endpoint.URL, "--webhook-secret-file", filetest.New(t, harness.NewWebhookSecret()))
	d := officeClient{&harness.StartWithoutDev(t, args...).Process, m}
	fill := func() (path string, seen []string) {
		const mug = `{"sku":"MUG","unit_price":{"amount":1400,"currency":"EUR"}}`
		path = d.Guest("EUR").Path()
		added := d.Insist("POST", path+"/line-items", mug, m.BackEnd...)
		return path, []string{"Cart-Context", added.Header.Get("Cart-Context")}
	}
	first, seen := fill()
	late, _ := fill()
	opened := harness.Expect(t, http.StatusCreated, d.Process, "POST", first+"/checkout", "", slices.Concat(seen, m.BackEnd)...)
	payments := opened.Header.Get("Location") + "/payments"
	harness.Expect(t, http.StatusCreated, d.Process, "POST", payments, "", m.BackEnd...)
	d.Insist("PATCH", payments+"/1", `{"reference":"pi_monday"}`, m.BackEnd...)

	d.wantWords(d.command(0, "checkouts", "list", "--payment-reference", "pi_monday"), opened.Cart.ID)

	checkoutQuotes.Store(0)
	messages := func() []client.Message {
		return harness.Decode[client.Obstacles](t, d.Insist("GET", late+"/obstacles", "", m.Office...)).Messages
	}
	if got := messages(); len(got) != 1 || got[0].Code != "hold_unavailable" {
		t.Errorf("got %+v, want hold_unavailable", got)
	}
	holds.Store(`[{"key":"slot:monday"}]`) // invalid, which does not matter in a quote for display
	if got := messages(); len(got) != 0 {
		t.Errorf("got %+v, want no messages", got)
	}
	if n := checkoutQuotes.Load(); n != 0 {
		t.Errorf("the shop got %d requests that were not for display", n)
	}
}
