//go:build release

package upgrade

import (
	"bytes"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"cartd/api"
	"cartd/cart/rules"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// patientWithShop keeps a loaded machine from causing a quote without a total.
var patientWithShop = []string{"--quote-timeout", "10s"}

// TestUpgradeWholeCart checks that this build and 0.3.0 respond alike to requests without a selection, quoted prices or
// invoice data. Each must also recognize the other's writes and checkouts as its own.
func TestUpgradeWholeCart(t *testing.T) {
	t.Parallel()
	m := harness.NewMerchant(t)
	d := &standalone{t: t, args: slices.Concat(m.Args("--data-dir", t.TempDir()), harness.StartShop(t, 60).Args(), patientWithShop)}
	s := &shop{t: t, nodes: d.run(released.Third.Program(t))}
	for _, next := range []string{currentProgram(t), released.Third.Program(t)} {
		n := s.node()
		c := n.Guest("EUR")
		n.Insist("POST", c.Path()+"/line-items", mugs, m.BackEnd...)
		n.Insist("POST", c.Path()+"/line-items", harness.OneTee, c.As...)
		n.Quote(c) // prices the line if the add did not wait for the catalog
		responses := func() (all []map[string]any) {
			patched := s.succeed("PATCH", c.Path(), addressed, append([]string{"Idempotency-Key", "address"}, c.As...)...)
			quoted := s.succeed("POST", c.Path()+"/quote", `{"own":"field"}`, c.As...)
			opened := s.succeed("POST", c.Path()+"/checkout", "", slices.Concat(contextOf(quoted), m.BackEnd)...)
			for _, a := range []harness.Response{patched, quoted, opened} {
				body := harness.Decode[map[string]any](t, a)
				quote, _ := body["quote"].(map[string]any)
				delete(quote, "id") // both fields are new
				delete(quote, "subtotal")
				all = append(all, body)
			}
			return all
		}
		before := responses()
		s.nodes = d.run(next)
		if after := responses(); !reflect.DeepEqual(before, after) {
			t.Errorf("%s responds with\n%v\ninstead of\n%v", next, after, before)
		}
	}
}

// TestUpgradeQuotedPrices checks that 0.3.0 completes a checkout at the prices that the quote endpoint gave this build.
func TestUpgradeQuotedPrices(t *testing.T) {
	t.Parallel()
	m := harness.NewMerchant(t)
	tee, _ := rules.LineOf("TEE")
	endpoints := harness.StartShop(t, 60)
	endpoints.Intercept(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path != "/quote" {
			next.ServeHTTP(w, r)
			return
		}
		if request, err := io.ReadAll(r.Body); err == nil && bytes.Count(request, []byte(`"back_end_price":true`)) != 1 {
			t.Errorf("want only the mugs marked as priced by a back end: %s", request)
		}
		_, _ = io.WriteString(w, `{"prices":[{"line_item_id":"`+tee.String()+`","unit_price":7}]}`)
	})
	d := &standalone{t: t, args: slices.Concat(m.Args("--data-dir", t.TempDir()), endpoints.Args(), patientWithShop)}
	s := &shop{t: t, nodes: d.run(currentProgram(t))}
	c := s.node().Guest("EUR")
	s.node().Insist("POST", c.Path()+"/line-items", mugs, m.BackEnd...)
	s.node().Operate(c, "add", "TEE", 1)
	_, headers := s.node().Quote(c)
	p := purchase{id: s.succeed("POST", c.Path()+"/checkout", harness.ExpectedTotal(2007), headers...).Cart.ID}

	s.nodes = d.run(released.Third.Program(t))
	if sale := s.succeed("POST", p.path()+"/complete", "", m.BackEnd...); harness.Decode[api.Checkout](t, sale).Total.Amount != 2007 {
		t.Errorf("the old node sold %s", sale.Body)
	}
}

// TestUpgradeSelection checks that a selection and a tax ID wait for the last 0.3.0 node, and that such a node can read a
// sale that used them.
func TestUpgradeSelection(t *testing.T) {
	t.Parallel()
	const withTaxID = `{"billing_address":{"country":"DE","phone":"1","tax_id":"DE123456789"}}`
	m := harness.NewMerchant(t)
	webhooks := newInbox(t)
	r := newMixedRegion(t, pgtest.New(t), currentProgram(t), m.Args(harness.ReceiveWebhooks(t, webhooks.receive)...)...)
	r.awaitOutdated()
	s := &shop{t: t, Merchant: m, nodes: r.processes()}
	c := s.node().Guest("EUR")
	a := s.node().Insist("POST", c.Path()+"/line-items", mugs, m.BackEnd...)
	selection := `{"line_item_ids":["` + a.Cart.LineItems[0].ID + `"]}`
	a = s.node().Insist("POST", c.Path()+"/line-items", strings.Replace(mugs, "MUG", "CAP", 1), slices.Concat(contextOf(a), m.BackEnd)...)
	a = s.node().Insist("PATCH", c.Path(), withTaxID, slices.Concat(contextOf(a), c.As)...)
	headers := slices.Concat(contextOf(a), m.BackEnd)
	for _, n := range s.nodes { // one of them forwards the request
		quoted := n.Insist("POST", c.Path()+"/quote", selection, headers...)
		if q := harness.Decode[api.QuotedCart](t, quoted).Quote; len(q.LineItemIDs) != 1 || q.Subtotal.Amount != 2000 {
			t.Errorf("the quote is not for the mugs: %s", quoted.Body)
		}
	}
	taxed := `{"adjustments":[{"type":"tax","label":"VAT","amount":{"amount":380,"currency":"EUR"},"metadata":{"rate":"19"}}],` + selection[1:]
	p := purchase{id: s.succeed("POST", c.Path()+"/checkout", taxed, headers...).Cart.ID}
	s.succeed("POST", p.path()+"/complete", "", m.BackEnd...)
	if sent := webhooks.await(p.id); len(sent.LineItemIDs) != 1 || sent.BillingAddress.TaxID == nil || sent.Adjustments[0].Metadata == nil {
		t.Errorf("the webhook lacks the selection or the invoice data: %+v", sent)
	}

	r.install(0, released.Third.Program(t))
	r.awaitOutdated(0)
	s.nodes = r.processes()
	for _, n := range s.nodes[1:] {
		for _, request := range [][3]string{{"POST", "/quote", selection}, {"POST", "/checkout", selection}, {"PATCH", "", withTaxID}} {
			harness.Await(t, request[2]+" waits for the upgrade", func() bool {
				a := n.Must(request[0], c.Path()+request[1], request[2], headers...)
				if a.Status != http.StatusServiceUnavailable {
					t.Fatalf("%v: got %d %s", request, a.Status, a.Body)
				}
				return a.Problem.Type == "/problems/upgrade-pending"
			})
		}
	}
	s.awaitQuantities(c, harness.Quantities{"CAP": 2})
	sale := s.nodes[0].Insist("GET", p.path(), "", m.BackEnd...)
	if got := harness.Decode[api.Checkout](t, sale); got.Total.Amount != 2380 || *got.BillingAddress.Phone != "1" {
		t.Errorf("the old node shows the sale as %s", sale.Body)
	}
	r.wantNoRejectedPayloads()
}
