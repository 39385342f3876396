package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
)

// ownOrder is an order in a shop's own checkout, whose guest has since logged in as ada.
type ownOrder struct {
	*fullShop
	guest    created
	seen     []string // the order's context, as a header
	customer string   // the id of ada's cart
}

// orderAndLogIn orders two A and a B with the code SPRING. Ada then has these, and an A and a C of her own.
func orderAndLogIn(t *testing.T) ownOrder {
	m := openFullShop(t)
	o := ownOrder{fullShop: m, guest: m.create(`{"currency":"EUR","line_items":[{"sku":"A","quantity":2},{"sku":"B"}]}`)}
	ordered := m.do("PUT", o.guest.path+"/discount-codes/SPRING", "", m.storefront...).want(200)
	o.seen = []string{"Cart-Context", ordered.header.Get("Cart-Context")}

	o.customer = m.merge(o.guest, as("ada")...).want(200).cart().ID
	for _, sku := range []string{"A", "C"} {
		m.do("POST", cartsPath+o.customer+"/line-items", `{"sku":"`+sku+`"}`, as("ada")...).want(200)
	}
	return o
}

func (o ownOrder) asShop(more ...string) []string { return slices.Concat(o.storefront, o.seen, more) }

func (o ownOrder) wantLeft(customer, want string) {
	o.t.Helper()
	c := o.do("GET", myCart, "", as(customer)...).want(200).cart()
	left := c.DiscountCodes
	for _, line := range c.LineItems {
		left = append(left, fmt.Sprint(line.SKU, line.Quantity))
	}
	slices.Sort(left)
	if got := strings.Join(left, " "); got != want {
		o.t.Errorf("%s has %q, want %q", customer, got, want)
	}
}

func TestBackEndRemovesWhatWasBoughtAfterALogin(t *testing.T) {
	o := orderAndLogIn(t)
	for _, key := range []string{"order-1", "order-1", "another"} {
		got := o.do("DELETE", o.guest.path+"/line-items", "", o.asShop("Idempotency-Key", key)...).want(200).cart()
		if got.State != client.CartStateMerged || got.MergedInto == nil || *got.MergedInto != o.customer || len(got.LineItems) > 0 {
			t.Errorf("got %+v, want the merged cart without lines", got)
		}
		o.wantLeft("ada", "A1 C1 SPRING")
	}

	o.do("DELETE", o.guest.path+"/discount-codes/SPRING", "", o.asShop()...).want(200)
	o.wantLeft("ada", "A1 C1")
	o.do("GET", o.guest.path, "", "Cart-Token", o.guest.token).wantProblem(410, "cart-merged", "")
}

func TestBackEndRemovesSomeLinesAfterALogin(t *testing.T) {
	o := orderAndLogIn(t)
	o.do("DELETE", o.guest.path+"/line-items/"+o.guest.LineItems[1].ID, "", o.asShop()...).want(200)
	o.wantLeft("ada", "A3 C1 SPRING")

	o.do("POST", o.guest.path+"/operations", `{"operations":[{"type":"remove","sku":"A"}]}`, o.asShop()...).
		want(200).wantContains(`"state":"merged"`, `"merged_into":"`+o.customer)
	o.wantLeft("ada", "A1 C1 SPRING")
}

func TestBackEndRemovesWhatWasBoughtAfterAMergeOfCustomers(t *testing.T) {
	o := orderAndLogIn(t)
	ordered := o.do("GET", myCart, "", as("ada")...).want(200)
	o.seen[1] = ordered.header.Get("Cart-Context")
	o.link("ada", "bea").want(200)
	own := o.do("GET", myCart, "", as("bea")...).cart().ID
	o.do("POST", cartsPath+own+"/line-items", `{"sku":"C"}`, as("bea")...).want(200)

	o.do("DELETE", cartsPath+o.customer+"/line-items", "", o.asShop()...).want(200).wantContains(`"merged_into":"` + own)
	o.wantLeft("bea", "C1 SPRING")
}

func TestOtherWritesToAMergedCartAreRejected(t *testing.T) {
	o := orderAndLogIn(t)
	token, lines := []string{"Cart-Token", o.guest.token}, o.guest.path+"/line-items"
	for _, headers := range [][]string{
		o.storefront, // without a context, it would remove more than the order has
		o.asShop(token...),
		o.asShop("Cart-Customer", "ada"),
		slices.Concat(token, o.seen),
		slices.Concat(o.forShopper(token...), o.seen),
		as("ada", o.seen...),
	} {
		o.do("DELETE", lines, "", headers...).wantProblem(410, "cart-merged", "")
	}
	o.do("DELETE", lines, "", o.seen...).want(404)

	o.do("POST", lines, `{"sku":"D"}`, o.asShop()...).wantProblem(410, "cart-merged", "")
	o.do("POST", o.guest.path+"/operations", `{"operations":[{"type":"clear"},{"type":"add","sku":"D"}]}`, o.asShop()...).
		wantProblem(410, "cart-merged", "")
	o.wantLeft("ada", "A3 B1 C1 SPRING")
}

func TestRemovalBringsNoErasedCartBack(t *testing.T) {
	o := orderAndLogIn(t)
	o.do("DELETE", "/v1/customers/ada", "", o.admin...).want(204)

	o.do("DELETE", o.guest.path+"/line-items", "", o.asShop()...).wantProblem(404, "cart-not-found", "")
	o.wantLeft("ada", "")
}
