package api

import (
	"context"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

const zoe = guestsRoute + "?email=ZOE@shop.example"

// guestAt returns a scene whose cart has an email address and a street.
func (m *fullShop) guestAt(email, street string) scene {
	m.t.Helper()
	c := m.cartScene()
	body := `{"email":"` + email + `","shipping_address":{"line1":"` + street + `","country":"DE"}}`
	c.seen = m.do("PATCH", c.path, body, c.credentials...).want(200).header.Get("Cart-Context")
	return c
}

func (m *fullShop) wantListed(path string, n int) {
	m.t.Helper()
	if got := m.listed(path); len(got) != n {
		m.t.Errorf("%s: got %v, want %d results", path, got, n)
	}
}

func (m *fullShop) wantGuest(carts, checkouts, events int) {
	m.t.Helper()
	var export client.GuestExport
	m.do("GET", zoe, "", m.admin...).want(200).decode(&export)
	got, want := [3]int{len(export.Carts), len(export.Checkouts), len(export.Events)}, [3]int{carts, checkouts, events}
	if got != want {
		m.t.Errorf("got %v carts, checkouts and events, want %v", got, want)
	}
}

func TestListCartsByEmail(t *testing.T) {
	m := openFullShop(t)
	for _, email := range []string{"Zoë+a@shop.example", "other@shop.example", "zoë+a@SHOP.example"} {
		m.guestAt(email, "High Road")
	}
	m.cartScene()
	m.do("PATCH", m.cartOf("zoe"), `{"email":"zoë+a@shop.example"}`, as("zoe")...).want(200)

	search := cartsRoute + "?limit=1&email=" + url.QueryEscape(" ZOË+A@shop.example")
	m.wantListed(search, 3)
	m.wantListed(search+"&customer_id=zoe", 1)
	m.wantListed(search+"&state=expired", 0)
	m.wantListed(cartsRoute+"?email=shop.example", 0)

	var page client.CartList
	m.do("GET", search, "", m.admin...).decode(&page)
	m.do("GET", cartsRoute+"?cursor="+*page.NextCursor, "", m.admin...).want(400)
}

func TestBadEmailMatchesNobody(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	for _, query := range []string{"?email=", "?email=%20", "?email=" + strings.Repeat("a", maxEmailFilter+1)} {
		m.do("GET", cartsRoute+query, "", m.admin...).want(422)
		m.do("GET", guestsRoute+query, "", m.admin...).want(422)
		m.do("DELETE", guestsRoute+query, "", m.admin...).want(422)
	}
	m.do("DELETE", guestsRoute, "", m.admin...).want(422)
	m.do("DELETE", zoe+"&dry_run=true", "", m.admin...).want(400)
	for _, email := range []string{"%25", "%00", "%FF"} {
		m.do("DELETE", guestsRoute+"?email="+email, "", m.admin...).want(204).wantErasure("nothing-found")
	}
	m.do("GET", c.path, "", m.admin...).want(200)
}

func TestEraseGuest(t *testing.T) {
	m := openFullShop(t)
	bought := func(street string) scene {
		c := m.guestAt("zoe@shop.example", street)
		m.buy(c.path, "Zoe@shop.example", c.credentials...)
		return c
	}
	m.guestAt("zoe@shop.example", "Zoe Road")
	paying := m.paying(m.guestAt("zoe@shop.example", "Zoe Road"))
	withoutEmail, handedOver, merged := bought("Zoe Road"), bought("Zoe Road"), bought("Zoe Road")
	m.do("PATCH", withoutEmail.path, `{"email":null}`, m.storefront...).want(200)
	m.do("PATCH", handedOver.path, `{"shipping_address":null}`, m.storefront...).want(200)
	othersSale := m.buy(handedOver.path, "other@shop.example", handedOver.credentials...)
	m.do("POST", merged.path+lineItemsPath, `{"sku":"B"}`, merged.credentials...).want(200)
	m.advance(time.Second)
	m.merge(merged.created, as("bob")...).want(200)
	m.merge(m.guestAt("zoe@shop.example", "Customer Road").created, as("zoe")...).want(200)
	customersSale := m.buy(m.cartOf("zoe"), "zoe@shop.example", as("zoe")...)

	m.wantGuest(4, 4, 0)
	m.do("GET", zoe, "", m.admin...).wantOmits("Customer Road", "other@")
	m.do("DELETE", zoe+"&erase_options=true", "", m.admin...).want(204).wantErasure("erased")
	m.do("DELETE", zoe, "", m.admin...).want(204).wantErasure("nothing-found")

	m.do("GET", cartsRoute, "", m.admin...).wantOmits("Zoe Road").wantContains("other@", "Customer Road")
	m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("Zoe Road")
	m.do("GET", checkoutsRoute+"?cart_id="+merged.ID, "", m.admin...).wantOmits("For Zed").wantContains("MUG")
	m.do("GET", othersSale, "", m.admin...).wantContains("other@", "For Zed")
	m.do("GET", customersSale, "", m.admin...).wantContains("zoe@", "For Zed")
	m.do("GET", myCart, "", as("bob")...).wantUnits(1)
	m.send(paying.request("POST "+completeRoute, m.storefront...)).want(200)
}

func TestEraseGuestAfterThePurge(t *testing.T) {
	m, sales := openShopWithWebhooks(t)
	buyer := m.guestAt("zoe@shop.example", "Zoe Road")
	m.buy(buyer.path, "zoe@shop.example", buyer.credentials...)
	for _, email := range []string{"Zoe@shop.example", "not.zoe@shop.example"} {
		m.remind(sales, m.guestAt(email, "Zoe Road"))
	}

	backup := openFullShop(t).ledger.(*sqlledger.Ledger)
	must(backup.Join(t.Context(), sales, nil))
	later := m.afterPurge(t)
	later.wantGuest(0, 1, 1)
	later.do("DELETE", zoe, "", later.admin...).want(204).wantErasure("erased")
	later.wantGuest(0, 0, 0)
	must(sales.Join(t.Context(), backup, nil))
	later.wantGuest(0, 0, 0)
	later.do("GET", guestsRoute+"?email=not.zoe@shop.example", "", later.admin...).wantContains("cart.abandoned")
}

func TestEraseGuestWithoutTheLedger(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	closed := must(ledger.Open(t.Context(), t.TempDir(), sqlledger.Options{}))
	_ = closed.Close()
	m.withLedger(closed).do("DELETE", zoe, "", m.admin...).want(503)
	m.with(func(o *Options) { o.Checkouts = nil }).do("DELETE", zoe, "", m.admin...).want(204).wantErasure("erased")
	m.do("GET", c.path, "", m.admin...).want(404)
}

func TestEraseGuestKeepsAnotherGuestsOrder(t *testing.T) {
	for _, idle := range []time.Duration{0, rules.TimeToLive + time.Hour} {
		m := openFullShop(t)
		c := m.guestAt("alice@shop.example", "Alice Road")
		sale := m.buy(c.path, "alice@shop.example", c.credentials...)
		const address = `{"line1":"zoe","country":"DE"}`
		m.do("PATCH", c.path, `{"email":"zoe@shop.example","note":"zoe","metadata":{"a":"zoe"},"shipping_address":`+address+
			`,"billing_address":`+address+`}`, c.credentials...).want(200)
		m.advance(idle)
		m.do("DELETE", zoe, "", m.admin...).want(204).wantErasure("erased")
		m.do("GET", cartsRoute, "", m.admin...).wantContains(c.ID).wantOmits(`"zoe"`, "zoe@")
		m.do("GET", sale, "", m.admin...).wantContains("Alice Road")
	}
}

func TestEraseGuestKeepsAnOrderThatSpansALogin(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	earlier := m.buy(c.path, "zoe@shop.example", c.credentials...)
	m.advance(time.Second)
	m.do("PATCH", c.path, `{"shipping_address":{"line1":"Bob Road","country":"DE"}}`, c.credentials...).want(200)
	m.do("POST", c.path+lineItemsPath, `{"sku":"A"}`, c.credentials...).want(200)
	c = m.paying(c)
	m.merge(c.created, as("bob")...).want(200)
	m.advance(time.Second)
	m.send(c.request("POST "+completeRoute, m.storefront...)).want(200)

	m.wantGuest(1, 1, 0)
	m.do("DELETE", zoe, "", m.admin...).want(204)
	m.wantGuest(0, 0, 0)
	m.do("GET", earlier, "", m.admin...).wantOmits("Zoe Road")
	m.do("GET", checkoutsRoute+"/"+c.checkout, "", as("bob")...).want(200).wantContains("Bob Road")
	m.merge(c.created, as("bob")...).want(200).wantContains("Bob Road")
}

func TestOrderWithoutAnEmailIsUncertain(t *testing.T) {
	for _, purged := range []bool{false, true} {
		m := openFullShop(t)
		c := m.guestAt("", "Bob Road")
		sale := m.buy(c.path, "", c.credentials...)
		m.advance(time.Second)
		m.do("PATCH", c.path, `{"shipping_address":{"line1":"Zoe Road","country":"DE"}}`, c.credentials...).want(200)
		m.buy(c.path, "zoe@shop.example", c.credentials...)
		if purged {
			m = m.afterPurge(t)
		}
		id := path.Base(sale)
		m.do("GET", zoe, "", m.admin...).wantOmits("Bob Road").wantContains("Zoe Road", `"uncertain_checkout_ids":["`+id+`"]`)
		if got := m.do("DELETE", zoe+"&erase_options=true", "", m.admin...).want(204).header.Get(uncertainHeader); got != id {
			t.Errorf("the erasure names %q as uncertain, want %s", got, id)
		}
		m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("Zoe Road").wantContains("Bob Road", "For Zed")
	}
}

func TestErasureHeadersAreBounded(t *testing.T) {
	w := httptest.NewRecorder()
	many := make([]rules.ID, 1000)
	reportErasure(w, true, privacy.Erasure{Uncertain: privacy.IDs{Checkouts: many}, Options: privacy.Options{Kept: many}})
	for name, limit := range map[string]int{uncertainHeader: maxUncertainIDs, keptHeader: maxKeptIDs} {
		if ids := strings.Split(w.Header().Get(name), ", "); len(ids) != limit+1 || ids[limit] != "..." {
			t.Errorf("%s: got %v", name, ids)
		}
	}
}

func TestEraseGuestRemovesHerLinesFromASharedCart(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	m.buy(c.path, "alice@shop.example", c.credentials...)
	m.advance(time.Second)
	const card = `{"sku":"CARD","options":{"engraving":"Secret words"},"metadata":{"message":"Secret note"}}`
	m.do("POST", c.path+lineItemsPath, card, c.credentials...).want(200)
	m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200)
	m.do("GET", zoe, "", m.admin...).wantContains("Secret words", "Secret note")

	m.do("DELETE", zoe, "", m.admin...).want(204).wantErasure("erased")
	m.do("GET", c.path+"/explanation", "", m.admin...).want(200).wantOmits("Secret")
	m.do("GET", guestsRoute+"?email=alice@shop.example", "", m.admin...).wantOmits("Secret").wantContains("For Zed")
	m.do("POST", c.path+lineItemsPath, card, c.credentials...).wantUnits(1).wantContains("Secret note")
}

func TestGuestIsFoundUnderEverySpelling(t *testing.T) {
	for stored, asked := range map[string]string{
		"ada@xn--mller-kva.example": url.QueryEscape("Ada@MÜLLER.example"),
		"ada@müller.example":        "ada@xn--mller-kva.example",
		"cafe\u0301@shop.example":   url.QueryEscape("café@shop.example"),
		"café@shop.example":         url.QueryEscape("cafe\u0301@shop.example"),
		"ada+shop@shop.example":     "ada+shop@shop.example",
	} {
		m, sales := openShopWithWebhooks(t)
		for _, email := range []string{stored, "ada@shop.example", "a.da@müller.example"} {
			c := m.guestAt(email, "High Road")
			m.buy(c.path, email, c.credentials...)
			m.remind(sales, c)
		}
		query := "?email=" + asked
		m.wantListed(cartsRoute+query, 1)
		m.wantListed(checkoutsRoute+query, 1)
		m.do("GET", guestsRoute+query, "", m.admin...).wantContains("cart.abandoned")
		m.do("DELETE", guestsRoute+query, "", m.admin...).want(204).wantErasure("erased")
		m.do("GET", checkoutsRoute, "", m.admin...).wantOmits(stored).wantContains("ada@shop.example", "a.da@")
	}
}

func TestTransitionalFormOfAnEmailIsUncertain(t *testing.T) {
	for typed, converted := range map[string]string{
		"ada@straße.example": "ada@strasse.example",
		"ada@größe.example":  "ada@xn--grsse-kua.example",
	} {
		m := openFullShop(t)
		m.guestAt(typed, "Own Road")
		c := m.guestAt(converted, "Other Road")
		order := strings.TrimPrefix(m.buy(c.path, converted, c.credentials...), checkoutsRoute+"/")
		route := guestsRoute + "?email=" + url.QueryEscape(typed)
		export := m.do("GET", route, "", m.admin...).wantOmits("Other Road")
		export.wantContains("Own Road", `"uncertain_checkout_ids":["`+order+`"]`, `"uncertain_cart_ids":["`+c.ID+`"]`)

		named := m.do("DELETE", route, "", m.admin...).want(204).header.Get(uncertainHeader)
		if want := order + ", " + c.ID; named != want {
			t.Errorf("erasing %s names %q as uncertain, want %q", typed, named, want)
		}
		m.do("GET", guestsRoute+"?email="+converted, "", m.admin...).wantContains("Other Road", c.ID, order).wantOmits("uncertain")
	}
}

// openShopWithWebhooks returns a shop whose events stay in the outbox.
func openShopWithWebhooks(t *testing.T) (*fullShop, *sqlledger.Ledger) {
	m := openFullShop(t)
	sales := must(ledger.Open(t.Context(), t.TempDir(), sqlledger.Options{Webhooks: true}))
	t.Cleanup(func() { _ = sales.Close() })
	m.ledger, m.shop = sales, m.withLedger(sales)
	return m, sales
}

// remind queues a cart.abandoned event.
func (m *fullShop) remind(sales *sqlledger.Ledger, c scene) {
	idle := checkout.AbandonedCart{Cart: must(rules.ParseID(c.ID)), UpdatedAt: time.Now(), Body: m.do("GET", c.path, "", m.admin...).body}
	must(sales.Abandon(m.t.Context(), checkout.Search{Found: []checkout.AbandonedCart{idle}, Now: time.Now()}))
}

func TestReminderOmitsThePreviousGuestsDetails(t *testing.T) {
	m, sales := openShopWithWebhooks(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	m.buy(c.path, "alice@shop.example", c.credentials...)
	m.advance(time.Second)
	m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200)
	m.remind(sales, c)
	m.do("GET", zoe, "", m.admin...).wantContains("cart.abandoned").wantOmits("Alice Road")
	m.do("DELETE", zoe, "", m.admin...).want(204)
	m.wantGuest(0, 0, 0)
}

func TestPreviewNamesUndeliveredOrders(t *testing.T) {
	m, sales := openShopWithWebhooks(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	for preview, sale := range map[string]string{
		zoe:                 m.buy(c.path, "zoe@shop.example", c.credentials...),
		"/v1/customers/ada": m.buy(m.cartOf("ada"), "ada@shop.example", as("ada")...),
	} {
		id := path.Base(sale)
		m.do("GET", preview, "", m.admin...).wantContains(`"undelivered_checkout_ids":["` + id + `"]`)
		must(0, sales.Discard(t.Context(), "checkout_completed_"+id))
		m.do("GET", preview, "", m.admin...).wantContains(id).wantOmits("undelivered")
	}
}

// countingLedger counts the calls that read or erase checkouts.
type countingLedger struct {
	*sqlledger.Ledger
	calls *atomic.Int64
}

func (l countingLedger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
	l.calls.Add(1)
	return l.Ledger.List(ctx, q)
}

func (l countingLedger) OfCarts(ctx context.Context, carts []rules.ID, q checkout.Query) ([]checkout.Row, bool, error) {
	l.calls.Add(1)
	return l.Ledger.OfCarts(ctx, carts, q)
}

func (l countingLedger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	l.calls.Add(1)
	return l.Ledger.Get(ctx, id)
}

func (l countingLedger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	l.calls.Add(1)
	return l.Ledger.Erase(ctx, customer, carts, now)
}

func (l countingLedger) EraseCheckouts(ctx context.Context, ids []checkout.ID, now time.Time) error {
	l.calls.Add(1)
	return l.Ledger.EraseCheckouts(ctx, ids, now)
}

func TestGuestsRoundTripsDoNotGrowWithHerOrders(t *testing.T) {
	callsFor := func(orders int) int64 {
		m := openFullShop(t)
		for range orders {
			c := m.cartScene()
			m.buy(c.path, "zoe@shop.example", c.credentials...)
		}
		counted := countingLedger{m.ledger.(*sqlledger.Ledger), new(atomic.Int64)}
		m.shop = m.withLedger(counted)
		m.wantGuest(orders, orders, 0)
		m.do("DELETE", zoe, "", m.admin...).want(204)
		m.wantGuest(0, 0, 0)
		return counted.calls.Load()
	}
	if one, many := callsFor(1), callsFor(12); many != one {
		t.Errorf("12 orders take %d calls to the ledger, and one takes %d", many, one)
	}
}

func TestGuestExportOmitsThePreviousGuestsDetails(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	m.do("PATCH", c.path, `{"note":"Ring Alice","metadata":{"name":"Alice"}}`, c.credentials...).want(200)
	m.advance(time.Second)
	sale := m.buy(c.path, "alice@shop.example", c.credentials...)
	m.advance(time.Second)
	m.do("PATCH", c.path, `{"email":"zoe@shop.example","billing_address":{"line1":"Zoe Road","country":"DE"}}`, c.credentials...).want(200)

	m.do("GET", zoe, "", m.admin...).wantContains("zoe@", "Zoe Road").wantOmits("Alice", "For Zed")
	m.do("GET", c.path, "", m.admin...).wantContains("Alice Road")

	m.do("POST", sale+"/erase?erase_options=true", "", m.admin...).want(200)
	m.do("GET", zoe, "", m.admin...).wantContains("Zoe Road").wantOmits("Alice", "For Zed")
}

// The next guest has changed the email address, but the cart still has the street of the previous guest's order.
func TestEraseGuestFromACartThatWasPassedOn(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("zoe@shop.example", "Zoe Road")
	m.advance(time.Second)
	c = m.paying(c)
	m.advance(time.Second)
	m.do("PATCH", c.path, `{"billing_address":{"line1":"Zoe Road","country":"DE"}}`, c.credentials...).want(200)
	m.advance(time.Second)
	m.send(c.request("POST "+completeRoute, m.storefront...)).want(200)
	m.advance(time.Second)
	before := m.do("PATCH", c.path, `{"email":"bob@shop.example","note":"Ring Bob"}`, c.credentials...).want(200).cart()
	m.advance(time.Hour)

	m.do("DELETE", zoe, "", m.admin...).want(204).wantErasure("erased")
	after := m.do("GET", c.path, "", m.admin...).wantContains("bob@", "Ring Bob").wantOmits("Zoe Road").cart()
	if !after.UpdatedAt.Equal(before.UpdatedAt) {
		t.Errorf("the erasure moved updated_at from %v to %v, which causes another reminder", before.UpdatedAt, after.UpdatedAt)
	}
}
