package api

import (
	"context"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// listed pages through a list of carts or checkouts, and returns the ID and state of each element.
func (m *fullShop) listed(path string) (all []string) {
	m.t.Helper()
	for cursor := new(""); cursor != nil; {
		var page struct {
			Carts, Checkouts []struct{ ID, State string }
			Next             *string `json:"next_cursor"`
		}
		m.do("GET", path+"&cursor="+*cursor, "", m.admin...).want(200).decode(&page)
		for _, c := range append(page.Carts, page.Checkouts...) {
			all = append(all, c.ID+" "+c.State)
		}
		cursor = page.Next
	}
	return all
}

func TestListCarts(t *testing.T) {
	m := openFullShop(t)
	expired := m.cartScene().ID + " expired"
	m.advance(rules.TimeToLive + time.Hour)
	first, guest := m.cartScene(), m.cartScene()
	m.advance(time.Minute)
	id := m.merge(guest.created, as("ada")...).want(200).cart().ID
	m.advance(time.Minute)
	m.do("PATCH", cartsPath+id, `{"note":"x"}`, as("ada")...).want(200)
	active, merged, customerCart := first.ID+" active", guest.ID+" merged", id+" active"
	then := first.UpdatedAt.In(time.FixedZone("", 2*60*60)).Format(time.RFC3339Nano)
	for query, want := range map[string][]string{
		"customer_id=&state=&updated_before=&updated_after=&limit=": {expired, active, merged, customerCart},

		"limit=1":                      {expired, active, merged, customerCart},
		"state=active&limit=1":         {active, customerCart},
		"state=merged":                 {merged},
		"state=expired":                {expired},
		"updated_before=" + then:       {expired},
		"updated_after=" + then:        {merged, customerCart},
		"customer_id=ada&limit=1":      {merged, customerCart},
		"customer_id=ada&state=active": {customerCart},
		"customer_id=bob":              nil,
	} {
		if got := m.listed("/v1/carts?" + query); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
	var page client.CartList
	m.do("GET", "/v1/carts?limit=3", "", m.admin...).wantContains(`"merged_into":"` + id).decode(&page)
	for _, query := range []string{"cursor=x", "state=active&cursor=" + *page.NextCursor, "customer_id=ada&cursor=" + *page.NextCursor, "customer=ada"} {
		m.do("GET", "/v1/carts?"+query, "", m.admin...).wantProblem(400, "malformed-request", "")
	}
}

func TestExplanation(t *testing.T) {
	m := openFullShop(t)
	customerCart, guest := m.customerScene(), m.cartScene()
	set := m.do("PATCH", customerCart.path+"/line-items/"+customerCart.LineItems[0].ID, `{"quantity":2}`, customerCart.credentials...).want(200).cart()
	m.merge(guest.created, customerCart.credentials...).wantUnits(3)
	var got client.Explanation
	m.do("GET", customerCart.path+"/explanation", "", m.admin...).want(200).decode(&got)
	want := []client.ExplainedLineItem{{
		ID: guest.LineItems[0].ID, SKU: "A", Quantity: 3,
		Sentence: "The quantity is 3: it was set to 2; in guest cart " + guest.ID + ", 1 was added.",
		Entries: []client.ExplainedEntry{
			{Kind: "add", Quantity: 1, Counts: true, FromCart: &guest.ID},
			{Kind: "set", Quantity: 2, Counts: true, At: &set.UpdatedAt},
		},
	}}
	if !reflect.DeepEqual(got.LineItems, want) {
		t.Errorf("got %+v, want %+v", got.LineItems, want)
	}
	m.do("GET", guest.path+"/explanation", "", m.admin...).wantContains(`"state":"merged"`).wantContains("The quantity is 1: 1 was added.")
	m.do("GET", cartsPath+rules.NewID().String()+"/explanation", "", m.admin...).wantProblem(404, "cart-not-found", "")
}

// failingLedger is a ledger whose Erase fails after left successful calls.
type failingLedger struct {
	checkout.Ledger
	left int
}

func (l *failingLedger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	l.left--
	if l.left < 0 {
		return errUnreachable
	}
	return l.Ledger.Erase(ctx, customer, carts, now)
}

func TestExportAndErasure(t *testing.T) {
	m := openFullShop(t)
	bystander := m.customerScene()
	for erasures, customer := range []string{"auth0|zoë/1", "100%25 zoë"} {
		path, credentials := "/v1/customers/"+url.PathEscape(customer), as(customer)
		guest := m.cartScene()
		m.do("PATCH", guest.path, `{"email":"zoe@shop.example"}`, guest.credentials...).want(200)
		guest = m.withCheckout(guest)
		customerCart := cartsPath + m.merge(guest.created, credentials...).want(200).cart().ID
		seen := m.do("POST", customerCart+lineItemsPath, `{"sku":"SOLD"}`, credentials...).header.Get("Cart-Context")
		sale := m.do("POST", customerCart+"/checkout", "", as(customer, "Cart-Context", seen)...).want(201).header.Get("Location")
		m.do("POST", sale+"/complete", "", m.storefront...).want(200)
		m.merge(m.create(`{"currency":"USD"}`), credentials...).want(200)

		var export client.CustomerExport
		m.do("GET", path, "", m.admin...).want(200).wantContains("zoe@shop.example").decode(&export)
		if export.CustomerID != customer || len(export.Carts) != 4 || len(export.Checkouts) != 2 || len(export.RemovedLineItems) < 2 {
			t.Errorf("%+v", export)
		}

		// The ledger fails before the carts are erased in the first iteration, and afterward in the second.
		m.withLedger(&failingLedger{m.ledger, erasures}).do("DELETE", path, "", m.admin...).wantProblem(503, "checkout-unavailable", "")
		m.do("DELETE", path, "", m.admin...).want(204)

		m.do("GET", path, "", m.admin...).wantContains(`"carts":[],"removed_line_items":[],"checkouts":[]`)
		for _, list := range []string{cartsRoute, checkoutsRoute} {
			if a := m.do("GET", list, "", m.admin...).wantContains(bystander.customer); regexp.MustCompile("zoë|zoe@").Match(a.body) {
				t.Errorf("the erased customer still appears in %s", a.body)
			}
		}
		m.do("GET", sale, "", m.admin...).wantContains(`"sku":"SOLD"`)
		m.do("GET", sale, "", credentials...).want(404)
		m.do("GET", guest.path, "", guest.credentials...).want(404)
		m.do("GET", customerCart, "", as("bob")...).want(404)
		m.do("GET", customerCart, "", credentials...).wantProblem(410, "customer-erased", "")
		m.do("POST", customerCart+lineItemsPath, `{"sku":"A"}`, credentials...).wantProblem(410, "customer-erased", "")
		m.do("GET", myCart, "", as(customer, "Cart-Context", seen)...).wantProblem(410, "customer-erased", "")
		again := cartsPath + m.do("GET", myCart, "", credentials...).wantUnits(0).cart().ID
		m.do("POST", again+lineItemsPath, `{"sku":"A"}`, credentials...).wantUnits(1)
		m.do("DELETE", path, "", m.admin...).want(204)
	}
}
