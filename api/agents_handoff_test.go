package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"testing"

	"cartd/api/client"
	"cartd/api/ucp"
	"cartd/cart"
	"cartd/cart/privacy"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/cart/store"
)

// enterDetails enters a personal text, which contains "private", into every place of the cart that takes one.
func (p person) enterDetails() {
	p.at.t.Helper()
	const address = `{"name":"private","country":"DE"}`
	p.do("PATCH", "", `{"email":"private@shop.example","note":"private","metadata":{"a":"private"},"shipping_address":`+address+
		`,"billing_address":`+address+`}`).want(http.StatusOK)
	p.do("POST", lineItemsPath, `{"sku":"cup","options":{"engraving":"private"},"metadata":{"a":"private"}}`).want(http.StatusOK)
	p.do("PUT", "/discount-codes/private", "").want(http.StatusOK)
}

func TestAgentKeyOpensOnlyLines(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=2")
	p := m.claim(a)
	p.enterDetails()
	order := p.openCheckout()
	const gift = `{"sku":"gift","options":{"for":"private"},"title":"private","image_url":"https://shop.example/private","unit_price":`
	m.do("POST", p.path+lineItemsPath, gift+eur(1)+`}`, m.storefront...).want(http.StatusOK)
	const engravedTea = `{"sku":"tea","options":{"for":"private"},"title":"private"}` // at the catalog's price
	m.do("POST", p.path+lineItemsPath, engravedTea, m.storefront...).want(http.StatusOK)
	m.quoteWith(func(*rules.View) (quote.Response, error) {
		return quote.Response{
			Adjustments: []quote.Adjustment{{Type: quote.Shipping, Label: "To private", Amount: 490}},
			Messages:    []quote.Message{{Code: "private", Severity: quote.Warning, Detail: "private"}},
		}, nil
	})
	a.at = m.with(withAgents(nil))

	engraved := p.do("GET", "", "").cart().LineItems[1].ID // it would confirm a guess of the options
	a.get().wantContains(`"id":"cup"`, `{"type":"fulfillment","amount":490}`).wantOmits("private", engraved)
	a.update("mug=3 cup=1").wantOmits("private", engraved)
	m.handOff(a.ref(), true).want(http.StatusOK).wantContains(`"line_items":[{"sku":"mug","quantity":3}]`, `"token":null`)

	key := []string{"Cart-Token", a.ref().Key.String()}
	m.do("GET", p.path, "", key...).want(http.StatusNotFound)
	m.do("GET", order, "", key...).want(http.StatusNotFound)
	m.do("POST", p.path+"/checkout", "", append(key, "Cart-Context", p.do("GET", "", "").header.Get("Cart-Context"))...).want(http.StatusNotFound)
	m.do("GET", order, "", "Cart-Token", p.token).want(http.StatusOK)

	token := must(rules.ParseToken(p.token))
	m.handOff(ucp.Ref{Cart: a.ref().Cart, Key: token}, false).want(http.StatusNotFound)
}

// echoingCatalog is a catalog endpoint whose titles repeat the options.
type echoingCatalog struct{ uncachedCatalog }

func (*echoingCatalog) Cached(_ string, item rules.Item) (rules.Listing, cart.Freshness) {
	return rules.Listing{ForSale: true, UnitPrice: 1, Title: new(fmt.Sprint("A ", item.SKU, item.Options))}, cart.Fresh
}

func TestAgentSeesNoOptionsInTitles(t *testing.T) {
	m := openFullShop(t, func(_ *Options, o *cart.Options) { o.LiveCatalog = new(echoingCatalog) })
	a := m.agent().create("mug=1")
	m.claim(a).enterDetails()
	a.get().wantContains(`"title":"A mug[]"`, `"title":"cup"`).wantOmits("private")
}

// The sender of a link claims the cart in one region, and its recipient in another.
func TestLinkSenderLearnsNothingAcrossAPartition(t *testing.T) {
	east, west := openTeaRegions(t)
	a := east.agent().create("mug=2")
	id := a.ref().Cart
	replicate(id, east, west)
	sender, recipient := west.claim(a), east.claim(a)
	recipient.enterDetails()
	order := recipient.openCheckout("Idempotency-Key", "guessed")

	token := must(rules.ParseToken(sender.token))
	stream, _, err := west.service.Follow(t.Context(), id, cart.Access{Token: &token}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	var ticket client.Ticket
	sender.do("POST", ticketsPath, "").want(http.StatusCreated).decode(&ticket)
	var reminder client.IssuedToken
	west.do("POST", sender.path+"/tokens", "", west.storefront...).want(http.StatusCreated).decode(&reminder)
	tryOrder := func() {
		t.Helper()
		west.do("GET", order, "", "Cart-Token", sender.token).want(http.StatusNotFound)
		west.do("GET", order, "", "Cart-Token", reminder.Token).want(http.StatusNotFound)
		west.do("POST", order+"/cancel", "", "Cart-Token", sender.token).want(http.StatusNotFound)
	}
	tryOrder()
	seen := sender.do("GET", "", "").want(http.StatusOK).wantOmits("private").header.Get("Cart-Context")
	sender.do("POST", "/checkout", "", "Cart-Context", seen, "Idempotency-Key", "guessed").want(http.StatusNotFound)
	east.do("GET", order, "", "Cart-Token", recipient.token).want(http.StatusOK)

	replicate(id, east, west)
	tryOrder()
	for _, p := range []person{sender, recipient} {
		p.do("GET", "", "").want(http.StatusNotFound)
		p.do("PATCH", "", `{"note":"x"}`).want(http.StatusNotFound)
	}
	west.do("GET", sender.path, "", "Cart-Token", reminder.Token).want(http.StatusNotFound)
	west.do("GET", sender.path+"/events?ticket="+ticket.Ticket, "").want(http.StatusNotFound)
	if _, err := stream.Next(t.Context()); !errors.Is(err, rules.ErrNotFound) {
		t.Errorf("the sender's stream goes on: %v", err)
	}
	west.merge(sender.created, as("sender")...).want(http.StatusNotFound)
	a.get().wantOmits("private")
	east.do("GET", order, "", east.storefront...).want(http.StatusOK).wantContains("private")
}

func TestLinkSenderWhoLogsInLearnsNothing(t *testing.T) {
	east, west := openTeaRegions(t)
	a := east.agent().create("mug=2")
	id := a.ref().Cart
	replicate(id, east, west)
	sender, recipient := west.claim(a), east.claim(a)
	own := west.merge(sender.created, as("sender")...).want(http.StatusOK).cart()
	recipient.enterDetails()
	order := recipient.openCheckout()
	tryOrder := func() {
		t.Helper()
		customerCart := must(west.service.Inspect(t.Context(), must(rules.ParseID(own.ID)), cart.Access{Trusted: true}, nil))
		must(west.options.Checkouts.AttributeGuests(t.Context(), customerCart, []rules.ID{id}))
		west.do("GET", order, "", as("sender")...).want(http.StatusNotFound)
		west.export("sender").wantOmits("private").wantContains(`"uncertain_checkout_ids":["` + path.Base(order) + `"]`)
	}
	tryOrder()

	replicate(id, east, west)
	tryOrder()
	west.merge(sender.created, as("sender")...).wantOmits("private")
	inspect := func(id rules.ID) *rules.State {
		return must(west.service.Inspect(t.Context(), id, cart.Access{Trusted: true}, nil))
	}
	if late := (rules.Editor{Replica: 1}).Rejoin(inspect(must(rules.ParseID(own.ID))), id, inspect(id)); late != nil {
		t.Error("the recipient's writes would be carried into the sender's cart")
	}
}

// A write at another node than the claim's would otherwise depend only on that node's earlier events.
func TestWriteCannotOvertakeTheClaim(t *testing.T) {
	east, west := openTeaRegions(t)
	a := east.agent().create("mug=2")
	id, backEnd := a.ref().Cart, cart.Access{Trusted: true}
	unclaimed := must(east.service.Read(t.Context(), id, backEnd, nil))
	token := must(rules.ParseToken(east.claim(a).token))
	replicate(id, east, west)

	var write rules.Outcome
	note := rules.Request{Steps: []rules.Step{{Command: rules.Update{Note: new(new("private"))}}}}
	must(west.service.Edit(t.Context(), id, cart.Access{Token: &token}, store.Default, func(by rules.Editor, s *rules.State) (_ rules.Outcome, err error) {
		write, err = by.Apply(context.Background(), s, note)
		return write, err
	}))
	if _, err := unclaimed.Apply(write.Delta); err == nil {
		t.Error("a replica without the claim accepts the write")
	}
	if _, err := must(east.service.Read(t.Context(), id, backEnd, nil)).Apply(write.Delta); err != nil {
		t.Errorf("a replica with the claim rejects the write: %v", err)
	}
}

// A second owner might not have the first one's claim yet, and two claims lock the shopper out.
func TestClaimIsNotRepeatedAtAnotherOwner(t *testing.T) {
	east, west := openTeaRegions(t)
	a := east.agent().create("mug=2")
	replicate(a.ref().Cart, east, west)
	through := func(owner http.RoundTripper) *shop {
		return west.with(func(o *Options) { o.Forwarder = owners{owner} })
	}
	through(dropResponse(&handlerOwner{Handler: east.handler})).handOff(a.ref(), true).want(http.StatusServiceUnavailable)

	refusing := roundTrip(func(*http.Request) (*http.Response, error) { return nil, &net.OpError{Op: "dial", Err: io.EOF} })
	through(refusing).handOff(west.agent().create("mug=2").ref(), true).want(http.StatusOK).wantContains(`"token":"`)
}

func TestAgentAccessEnds(t *testing.T) {
	m := openTeaShop(t)
	state := func(a *shoppingAgent) *rules.State {
		return must(m.service.Inspect(t.Context(), a.ref().Cart, cart.Access{Trusted: true}, nil))
	}
	for _, c := range []struct {
		name     string
		end      func(*shoppingAgent, person)
		keepView bool
	}{
		{"login", func(_ *shoppingAgent, p person) { m.merge(p.created, as("ada")...).want(http.StatusOK) }, true},
		{"cancellation", func(a *shoppingAgent, p person) {
			for range 2 {
				m.raw("POST", a.path()+"/cancel", "", "Idempotency-Key", "first").want(http.StatusOK).wantContains(`"quantity":2`)
			}
			p.do("GET", "", "").want(http.StatusOK).wantContains(`"quantity":2`)
		}, false},
		{"partial erasure", func(a *shoppingAgent, _ person) {
			must(m.service.ClearPersonal(t.Context(), store.Listed{ID: a.ref().Cart, State: privacy.Contents(state(a))}, store.Default))
		}, false},
		{"deletion", func(_ *shoppingAgent, p person) { p.do("DELETE", "", "").want(http.StatusNoContent) }, true},
		{"expiry", func(a *shoppingAgent, p person) {
			p.operate("add", "tea", 1)
			m.advance(rules.TimeToLive - day)
			a.get().wantContains(`"id":"tea"`) // saving the view does not prolong the cart
			m.advance(2 * day)
		}, true},
	} {
		a := m.agent().create("mug=2")
		c.end(a, m.claim(a))
		for _, r := range []response{a.get(), a.update("mug=1"), m.raw("POST", a.path()+"/cancel", "", "Idempotency-Key", "second")} {
			r.want(http.StatusOK).wantContains(`"status":"error"`, `"code":"not_found"`, `"severity":"unrecoverable"`).wantOmits(`"id"`)
		}
		m.handOff(a.ref(), false).wantProblem(http.StatusNotFound, "cart-not-found", "")
		if c.keepView {
			continue
		}
		if _, stored := state(a).Registers.Get(handoff.ViewRegister); stored {
			t.Errorf("the view outlasts the %s", c.name)
		}
	}
}

func TestClaimedTokenIsTheCartsOwn(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=2")
	m.handOff(a.ref(), false).want(http.StatusOK).wantContains(`"currency":"EUR"`, `"token":null`)
	p := m.claim(a)
	p.enterDetails()
	order := p.openCheckout()
	m.merge(p.created, as("ada")...).want(http.StatusOK)
	m.do("GET", order, "", "Cart-Token", p.token).want(http.StatusOK) // a payment can finish after a login
	m.export("ada").wantContains(path.Base(order)).wantOmits(`"uncertain_checkout_ids":["`)
}
