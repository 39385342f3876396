//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// holdsStayCounted has three guests compete for two units. One unit is sold and one is pending when the release changes.
func (s *shop) holdsStayCounted() func() {
	key := "slot:" + rand.Text()
	body := fmt.Sprintf(`{"holds":[{"key":%q,"quantity":1,"limit":2}],%s`, key, opening[1:])
	open := func() purchase { return s.openWith(s.node().Guest("EUR"), s.BackEnd, personalData, body) }
	sold, pending, late := open(), open(), open()
	s.payOnSecondAttempt(sold)
	s.startAttempt(pending, 1)

	wantExhausted := func(want client.HoldUsage) {
		a := s.succeed("GET", "/v1/holds?key="+key, "", s.BackEnd...)
		if got := harness.Decode[client.HoldUsage](s.t, a); got != want {
			s.t.Errorf("the hold's usage is %+v, want %+v", got, want)
		}
		refused := harness.Expect(s.t, http.StatusConflict, s.node(), "POST", late.path()+"/payments", "", s.BackEnd...)
		if refused.Problem.Type != "/problems/hold-unavailable" {
			s.t.Errorf("a payment beyond the limit got %s, want hold-unavailable", refused.Body)
		}
	}
	pay := sync.OnceFunc(func() {
		wantExhausted(client.HoldUsage{Key: key, Sold: 1, Pending: 1})
		s.failAttempt(pending, 1) // must return the unit that the other release took
		s.startAttempt(pending, 2)
		s.complete(pending, 2)
	})
	return func() {
		pay()
		s.wantSold(sold, 2)
		s.wantSold(pending, 2)
		wantExhausted(client.HoldUsage{Key: key, Sold: 2})
	}
}

// guestBuysSomeLines opens a checkout with invoice data for one of two lines. The next release completes it.
func (s *shop) guestBuysSomeLines() func() {
	const (
		taxID = "DE123456789"
		tax   = `{"type":"tax","label":"VAT","amount":{"amount":380,"currency":"EUR"},"metadata":{"rate":"19"}}`
	)
	c := s.node().Guest("EUR")
	a := s.node().Insist("POST", c.Path()+"/line-items", mugs, s.BackEnd...)
	line := a.Cart.LineItems[0].ID
	a = s.node().Operate(c, "add", "CAP", 1, contextOf(a)...)
	a = s.node().Insist("PATCH", c.Path(), `{"billing_address":{"country":"DE","tax_id":"`+taxID+`"}}`, slices.Concat(contextOf(a), c.As)...)
	body := fmt.Sprintf(`{"line_item_ids":[%q],"adjustments":[%s]}`, line, tax)
	p := purchase{id: s.succeed("POST", c.Path()+"/checkout", body, slices.Concat(contextOf(a), s.BackEnd)...).Cart.ID}
	return func() {
		completed := s.succeed("POST", p.path()+"/complete", "", s.BackEnd...)
		sale := harness.Decode[client.Checkout](s.t, completed)
		if !slices.Equal(sale.LineItemIDs, []string{line}) || sale.Total == nil || sale.Total.Amount != 2380 {
			s.t.Errorf("sold %s, want only the mugs, for 2380", completed.Body)
		}
		hasTaxID := sale.BillingAddress != nil && pointsTo(sale.BillingAddress.TaxID, taxID)
		if !hasTaxID || !strings.Contains(string(completed.Body), `"rate":"19"`) {
			s.t.Errorf("sold %s, want the tax ID and the tax rate", completed.Body)
		}
		s.awaitQuantities(c, harness.Quantities{"CAP": 1})
	}
}

// quoteStaysOnScreen checks that a release accepts the id of the other's quote, unless the email has changed since.
func (s *shop) quoteStaysOnScreen() func() {
	c := s.node().Guest("EUR")
	added := s.node().Insist("POST", c.Path()+"/line-items", mugs, s.BackEnd...)
	stale, _ := s.node().Quote(c, contextOf(added)...)
	filled := s.node().Insist("PATCH", c.Path(), personalData, slices.Concat(contextOf(added), c.As)...)
	shown, headers := s.node().Quote(c, contextOf(filled)...)
	if stale.ID == nil || shown.ID == nil {
		s.t.Fatalf("got the quotes %+v and %+v, want both with an id", stale, shown)
	}
	return func() {
		harness.Expect(s.t, http.StatusConflict, s.node(), "POST", c.Path()+"/checkout", `{"quote_id":"`+*stale.ID+`"}`, headers...)
		s.succeed("POST", c.Path()+"/checkout", `{"quote_id":"`+*shown.ID+`"}`, headers...)
	}
}

// paymentIsFoundByReference checks that each release finds a checkout by the references that either has stored.
func (s *shop) paymentIsFoundByReference() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	var references []string
	attempt := func() {
		references = append(references, "pi_"+rand.Text())
		n := len(references)
		s.succeed("POST", p.path()+"/payments", "", s.BackEnd...)
		s.succeed("PATCH", fmt.Sprint(p.path(), "/payments/", n), `{"reference":"`+references[n-1]+`"}`, s.BackEnd...)
		s.failAttempt(p, n)
	}
	attempt()
	return func() {
		attempt()
		for _, reference := range references {
			if got := s.withReference(reference); !slices.Equal(got, []string{p.id}) {
				s.t.Errorf("%s belongs to the checkouts %v, want %s", reference, got, p.id)
			}
		}
	}
}

// losingPaymentIsRefunded checks that the next release asks for a refund if a failed attempt succeeds after another has paid.
func (s *shop) losingPaymentIsRefunded() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.payOnSecondAttempt(p)
	return func() {
		s.wantSold(p, 2)
		late := harness.Expect(s.t, http.StatusConflict, s.node(), "POST", p.path()+"/complete", `{"attempt":1}`, s.BackEnd...)
		if !strings.Contains(string(late.Body), `"refund":true`) {
			s.t.Errorf("the losing payment got %s, want a refund", late.Body)
		}
	}
}

// pendingPaymentIsAnObstacle checks that support sees a payment that the other release has started.
func (s *shop) pendingPaymentIsAnObstacle() func() {
	p := s.open(s.node().Guest("EUR"), s.BackEnd)
	s.startAttempt(p, 1)
	return func() {
		obstacles := string(s.succeed("GET", p.cart.Path()+"/obstacles", "", s.Office...).Body)
		if !strings.Contains(obstacles, "payment_in_progress") || !strings.Contains(obstacles, p.id) {
			s.t.Errorf("got the obstacles %s, want the payment of %s", obstacles, p.id)
		}
	}
}
