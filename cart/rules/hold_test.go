package rules

import (
	"fmt"
	"testing"
)

// heldTV adds a TV at the price that tvShop has for it.
func heldTV() Add {
	c := addAt("TV", 1, 900)
	c.HoldPrice = true
	return c
}

// wantHeld checks whether the TV would keep its price if the products file had another.
func wantHeld(t *testing.T, c *client, held bool) {
	t.Helper()
	by := c.editor()
	by.Catalogue = selling(t, map[string]int64{"TV": 1000})()
	c.wantPrice("TV", 900)
	if check := by.catalogs().Check(c.state, true); check.OK() != held {
		t.Errorf("got %+v, want held to be %v", check, held)
	}
}

func TestHeldPrice(t *testing.T) {
	c := create(t, tvShop(t))
	c.backEnd(addAt("TV", 1, 900))
	wantHeld(t, c, false)
	c.backEnd(heldTV())
	wantHeld(t, c, true)
	c.wantRejected(Invalid, addN("TV", 1))
	c.do(decrement("TV", 1))
	wantHeld(t, c, true)
	c.backEnd(priceOnly("TV", 900))
	wantHeld(t, c, false)

	adjustable := heldTV()
	adjustable.Adjustable = true
	c.backEnd(adjustable)
	c.do(addN("TV", 1), setN("TV", 5))
	wantHeld(t, c, true)
	c.do(Reset{}, addN("TV", 1))
	wantHeld(t, c, false)
}

func TestOnlyABackEndHoldsAPrice(t *testing.T) {
	c := create(t, tvShop(t), heldTV())
	wantHeld(t, c, false)
	if got := c.rejection(Invalid, Describe{byID("TV"), Details{HoldPrice: true}}).Pointer; got != "/hold_price" {
		t.Errorf("got %s", got)
	}
}

func TestHeldPriceAtLogin(t *testing.T) {
	for _, test := range []struct{ customerHasUnits, adjustable, held bool }{
		{false, false, true},
		{true, true, true},
		{true, false, false}, // a fixed price never spreads to a shopper's units
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			guest, customer, _ := beforeLogin(t)
			guest.shop.Catalogue = tvShop(t).Catalogue
			customer.shop.Catalogue = tvShop(t).Catalogue
			add := heldTV()
			add.Adjustable = test.adjustable
			guest.backEnd(add)
			customer.do(addN("TV", 1))
			if !test.customerHasUnits {
				customer.do(remove("TV"))
			}
			customer.merge(guest)
			wantHeld(t, customer, test.held)
		})
	}
}

// A sale ends a held price only once that price has become a discount.
func TestHeldPriceAfterASale(t *testing.T) {
	c := create(t, tvShop(t))
	add := heldTV()
	add.Adjustable = true
	c.backEnd(add)
	sellAndKeepOne := func() {
		claim := c.offered(c.contextOf(c.state), 1)
		c.do(addN("TV", 1))
		c.sell(claim)
	}
	sellAndKeepOne()
	wantHeld(t, c, true)
	c.shop.Catalogue = selling(t, map[string]int64{"TV": 1000})
	sellAndKeepOne()
	c.wantPrice("TV", 1000)
}

func TestCanonicalFormOfPriceFlags(t *testing.T) {
	const price = "\x01\x02\x03EUR\x00\x00\x00\x00"
	for _, test := range []struct {
		details Details
		want    string
	}{
		{Details{}, price},
		{Details{Adjustable: true}, "\x02" + price},
		{Details{HoldPrice: true}, "\x03" + price},
		{Details{HoldPrice: true, Adjustable: true}, "\x03\x02" + price},
	} {
		test.details.UnitPrice = &Money{1, "EUR"}
		if got := string(test.details.append(nil)); got != test.want {
			t.Errorf("%+v: got %q, want %q", test.details, got, test.want)
		}
	}
}
