package checkout_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/internal/shoptest"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// In the price simulation, one person shops in three regions that are often partitioned, as a guest and logged in.
// Meanwhile the shop changes prices and stock, withdraws products, prices lines itself and goes down, also in the middle
// of a lookup or a quote. The -seeds flag sets the number of runs.
type priceSimulation struct {
	*world
	markets    []*market
	guest, ada owner
	products   shoptest.Products
	history    map[string][]period // of each SKU's listing, oldest first
	own        map[int64]string    // the SKU of each price that the back end has set
	lastPrice  int64               // no price is used twice, so each one shows where it came from
	isolated   *market             // cut off from the other regions, or nil
	down       bool                // the shop's endpoints fail
	calm       bool                // nothing happens during a call to the shop
	writes     int                 // by shoppers and the back end
	pages      []checkout.OpenRequest
	outcomes   map[string]int
}

// period is the time from which a listing was in the shop's catalog.
type period struct {
	from time.Time
	rules.Listing
}

var simulatedSKUs = []string{"A", "B", "C"}

func TestPriceSimulation(t *testing.T) {
	outcomes := map[string]int{}
	for _, seed := range testutil.Seeds(t, *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulatePrices(t, seed, outcomes) })
		if t.Failed() {
			break
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{
		"open ", "open checkout-conflict", "open pricing-unavailable", "offer of part of a cart", "back-end price", "sale", "login",
		quote.PriceChanged, quote.NotForSale, quote.QuantityUnavailable, quote.PriceMissing, quote.PricingUnavailable,
	} {
		if testutil.DefaultSeeds() && outcomes["runs"] >= 20 && outcomes[outcome] == 0 {
			t.Errorf("no run had %q", outcome)
		}
	}
}

func simulatePrices(t *testing.T, seed uint64, outcomes map[string]int) {
	outcomes["runs"]++
	s := &priceSimulation{
		world: newWorld(t, seed, checkout.Options{}), ada: customer("ada"), products: shoptest.Products{},
		history: map[string][]period{}, own: map[int64]string{}, lastPrice: 1000, outcomes: outcomes,
	}
	for _, name := range []string{"asia", "europe", "america"} {
		m := newMarket(s.world, name, s.products)
		m.catalog.During, m.shop.During = s.duringCall, s.duringCall
		s.markets = append(s.markets, m)
	}
	for _, sku := range simulatedSKUs {
		s.list(sku, shoptest.At(s.newPrice()))
	}
	s.guest = s.markets[0].guest()
	s.replicate()
	for range 200 {
		switch n := s.rand.IntN(10); {
		case n < 6:
			s.change()
		case n < 8:
			s.showPage(s.anyMarket(), s.anyCart())
		default:
			s.openFromPage()
		}
	}
	s.settle()
}

func pick[T any](s *priceSimulation, all ...T) T { return all[s.rand.IntN(len(all))] }

func (s *priceSimulation) anyMarket() *market { return pick(s, s.markets...) }

func (s *priceSimulation) anyCart() owner { return pick(s, s.guest, s.ada) }

func (s *priceSimulation) newPrice() int64 {
	s.lastPrice += 10
	return s.lastPrice
}

func (s *priceSimulation) list(sku string, l rules.Listing) {
	s.products[sku], s.history[sku] = l, append(s.history[sku], period{s.now(), l})
}

// duringCall lets other things happen while the shop's response is in flight.
func (s *priceSimulation) duringCall(context.Context) error {
	if !s.calm && s.rand.IntN(4) == 0 {
		s.calm = true
		s.change()
		s.calm = false
	}
	if s.down {
		return shoptest.ErrDown
	}
	return nil
}

// change makes one random change to a cart, the shop or the network.
func (s *priceSimulation) change() {
	sku, m, h := pick(s, simulatedSKUs...), s.anyMarket(), s.anyCart()
	line, quantity := rules.LineRef{SKU: sku}, 1+s.rand.Int64N(3)
	switch n := s.rand.IntN(100); {
	case n < 35:
		s.write(m, h, pick[rules.Command](s, add(sku, quantity), add(sku, 1), set(sku, quantity), rules.Remove{Line: line}))
	case n < 40:
		s.write(m, h, pick[rules.Command](s, rules.PutCode{Code: "TENTH"}, rules.RemoveCode{Code: "TENTH"}, shipTo("FR"), shipTo("DE")))
	case n < 44:
		price := rules.Details{UnitPrice: euros(s.newPrice()), Adjustable: pick(s, true, false)}
		s.own[price.UnitPrice.Amount] = sku
		s.write(m, owner{h.cart, backEnd}, pick[rules.Command](s, rules.Describe{Line: line, Details: price}, rules.Add{Line: line, Quantity: 1, Details: price}))
	case n < 54:
		l := shoptest.At(s.newPrice())
		l.Title, l.Quantities.Max = new(fmt.Sprint("edition ", s.lastPrice)), pick(s, nil, nil, &quantity)
		s.list(sku, pick(s, l, l, l, rules.Listing{}))
	case n < 56:
		s.writes++
		if reason(m.logIn(s.guest, s.ada)) == "" {
			s.outcomes["login"]++
		}
	case n < 61:
		s.down = s.rand.IntN(4) == 0
	case n < 66:
		s.isolated = pick(s, m, m, nil)
	case n < 68:
		m.catalog.Forget()
	case n < 80 && !s.calm: // a call to the shop is much shorter than a listing's time to live
		s.skip(s.upTo(shoptest.TTL))
	default:
		s.replicate()
	}
}

func (s *priceSimulation) write(m *market, h owner, c rules.Command) {
	s.writes++
	_, err := m.carts.Execute(m.ctx, &cart.Request{Cart: h.cart, Access: h.access, Steps: []rules.Step{{Command: c}}})
	if !slices.Contains([]rules.Reason{"", rules.Invalid, rules.QuantityExceeded, rules.Merged, rules.NotFound}, reason(c, err)) {
		s.t.Fatalf("writable: %+v failed: %v", c, err)
	}
}

func (s *priceSimulation) replicate() {
	s.writes++
	for _, from := range s.markets {
		for _, to := range s.markets {
			if from != s.isolated && to != s.isolated {
				from.replicateTo(to.region, s.guest.cart)
				from.replicateTo(to.region, s.ada.cart)
			}
		}
	}
	s.sleep(time.Second) // for the saves, and for late writes to follow a login
}

// showPage requests a quote, and remembers the request that the page's checkout button would send.
func (s *priceSimulation) showPage(m *market, h owner) {
	before, err := m.carts.Read(m.ctx, h.cart, h.access, nil)
	if err != nil {
		return
	}
	writes := s.writes
	state, q, err := m.quotes.Quote(m.ctx, h.cart, h.access, nil)
	if reason(q, err) == rules.Merged {
		return
	}
	v := viewOf(h.cart, must(state, err))
	if s.writes == writes && !sameEntries(before, state) {
		s.t.Fatalf("repricing: a quote changed the entries or the expiry of %q; it now has %q", shoptest.Lines(viewOf(h.cart, before)), shoptest.Lines(v))
	}
	s.checkQuote(v, &q)
	page := checkout.OpenRequest{Cart: h.cart, Access: h.access, Context: contextOf(v)}
	if q.Total != nil {
		page.ExpectedTotal = euros(*q.Total)
	} else {
		page.Access = backEnd // which needs no total
	}
	s.pages = append(s.pages, page)
}

// sameEntries reports whether two states have the same entries and expiry. Quantities and the presence of lines then
// agree as well, whatever the two are joined with.
func sameEntries(a, b *crdt.State) bool {
	if len(a.VV) == 0 { // a cart that does not exist yet has no fixed expiry
		return len(b.VV) == 0
	}
	return a.Lifetime.Expires == b.Lifetime.Expires &&
		slices.EqualFunc(a.Lines, b.Lines, func(a, b *crdt.Line) bool { return a.Key == b.Key && slices.Equal(a.Counter, b.Counter) })
}

// totalOf returns the total that the shop's rule gives for a cart.
func totalOf(v *rules.View) int64 {
	var total int64
	for _, l := range v.Lines {
		total += l.Quantity * l.UnitPrice
	}
	for _, a := range adjustments(quote.Display, v).Adjustments {
		if !a.Included {
			total += a.Amount
		}
	}
	return total
}

func (s *priceSimulation) checkQuote(v *rules.View, q *quote.Quote) {
	for _, m := range q.Messages {
		s.outcomes[m.Code]++
	}
	if q.Total != nil && (!v.Priced() || *q.Total != totalOf(v)) {
		s.t.Fatalf("total: %q is quoted at %d, want %d", shoptest.Lines(v), *q.Total, totalOf(v))
	}
}

// openFromPage opens a checkout from one of the last pages, in any region, and sometimes completes it.
func (s *priceSimulation) openFromPage() {
	if len(s.pages) == 0 {
		return
	}
	m, q, began := s.anyMarket(), pick(s, s.pages[max(0, len(s.pages)-2):]...), s.now()
	during := m.catalog.During
	if s.rand.IntN(3) == 0 { // an opening uses the cache only if the catalog endpoint alone is down
		m.catalog.During = shoptest.Down
	}
	opened, err := m.Open(m.ctx, q)
	m.catalog.During = during
	s.outcomes["open "+string(reason(opened, err))]++
	if c, ok := errors.AsType[*checkout.ConflictError](err); ok {
		s.checkQuote(viewOf(q.Cart, c.Cart), c.Quote)
	}
	if err != nil {
		return
	}
	s.checkPrices(opened.Checkout, began)
	s.checkTotal(m, opened.Checkout, q.ExpectedTotal)
	if state, err := m.carts.Read(m.ctx, q.Cart, q.Access, nil); err == nil && viewOf(q.Cart, state).TotalQuantity > opened.TotalQuantity {
		s.outcomes["offer of part of a cart"]++
	}
	if s.rand.IntN(5) == 0 && reason(m.complete(opened.ID)) == "" {
		s.outcomes["sale"]++
	}
}

// checkPrices verifies that each line has a price of the back end's, or a price and a quantity that the catalog allowed
// within a listing's time to live before the opening began.
func (s *priceSimulation) checkPrices(c *checkout.Checkout, began time.Time) {
	for _, l := range c.Lines {
		if l.UnitPrice == nil {
			s.t.Fatalf("price: %s has none", l.SKU)
		}
		if s.own[*l.UnitPrice] == l.SKU {
			s.outcomes["back-end price"]++
			continue
		}
		periods := s.history[l.SKU]
		for len(periods) > 1 && !periods[1].from.After(began.Add(-shoptest.TTL)) {
			periods = periods[1:]
		}
		if !slices.ContainsFunc(periods, func(p period) bool {
			return p.ForSale && p.UnitPrice == *l.UnitPrice && (p.Quantities.Max == nil || l.Quantity <= *p.Quantities.Max)
		}) {
			s.t.Fatalf("price: %d of %s are offered at %d, but the catalog had %+v", l.Quantity, l.SKU, *l.UnitPrice, periods)
		}
	}
}

// checkTotal verifies a checkout's total against a separate cart that has exactly its contents.
func (s *priceSimulation) checkTotal(m *market, c *checkout.Checkout, expected *rules.Money) {
	steps := []rules.Step{{Command: rules.Update{ShippingAddress: &c.ShippingAddress}}}
	for _, code := range c.Codes {
		steps = append(steps, rules.Step{Command: rules.PutCode{Code: code}})
	}
	for _, l := range c.Lines {
		line := add(l.SKU, l.Quantity)
		line.UnitPrice = euros(*l.UnitPrice)
		steps = append(steps, rules.Step{Command: line})
	}
	same := must(rules.Editor{Limits: limits, Trusted: true, Clock: s.now}.Create(m.ctx, "EUR", rules.Token{}, steps))
	v := viewOf(c.Cart, same.State)
	if total, _ := c.Total(); total != totalOf(v) || expected != nil && total != expected.Amount {
		s.t.Fatalf("total: %q is sold for %d, want %d; the shopper saw %v", shoptest.Lines(v), total, totalOf(v), expected)
	}
}

// settle ends all trouble. A checkout must then open by the second attempt, and all regions must have the same carts.
func (s *priceSimulation) settle() {
	s.isolated, s.down, s.calm = nil, false, true
	for _, sku := range simulatedSKUs {
		s.list(sku, shoptest.At(s.newPrice()))
	}
	s.skip(shoptest.TTL)
	for range 3 {
		s.replicate()
	}
	m := s.anyMarket()
	q := m.look(m.do(s.ada, rules.Remove{Line: rules.LineRef{SKU: "A"}}, add("A", 1)))
	q.ExpectedTotal = euros(0)
	c := conflict(m.Open(m.ctx, q))
	q.Context, q.ExpectedTotal = contextOf(viewOf(q.Cart, c.Cart)), euros(*c.Quote.Total)
	if _, err := m.Open(m.ctx, q); err != nil {
		s.t.Fatalf("liveness: the second attempt failed: %v", err)
	}
	for _, m := range s.markets { // concurrent repricings
		s.showPage(m, s.guest)
		s.showPage(m, s.ada)
	}
	for range 3 {
		s.replicate()
	}
	for _, other := range s.markets {
		for _, id := range []rules.ID{s.guest.cart, s.ada.cart} {
			if !bytes.Equal(crdt.AppendState(nil, m.database[id]), crdt.AppendState(nil, other.database[id])) {
				s.t.Fatalf("convergence: %s and %s differ", m.options.Region, other.options.Region)
			}
		}
	}
}
