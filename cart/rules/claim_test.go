package rules

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/crdt"
)

// tvShop sells a TV for 900, and nothing else.
func tvShop(t *testing.T) shop {
	sold := catalogOf(t, map[string][]Details{"TV": {priced(900, "EUR", "tv")}})
	return shop{Catalogue: func() *Catalogue { return sold }, Now: ticking()}
}

// ticking returns a clock that advances by a second on each call.
func ticking() func() time.Time {
	clock := newClock()
	return func() time.Time {
		clock.advance(time.Second)
		return clock.Now()
	}
}

const noPrice = -1

func (c *client) wantPrice(sku string, want int64) {
	c.t.Helper()
	got, priced := priceOf(c.state.Line(sku).Registers)
	if !priced {
		got = noPrice
	}
	if got != want {
		c.t.Errorf("%s costs %d, want %d", sku, got, want)
	}
}

func TestSaleEndsADiscount(t *testing.T) {
	for name, x := range map[string]struct {
		sku       string
		own, left int64
	}{
		"cheaper":                   {"TV", 1, 900},
		"a gift":                    {"TV", 0, 900},
		"more expensive":            {"TV", 950, 950},
		"not in the catalog":        {"PEN", 5, 5},
		"a gift not in the catalog": {"PEN", 0, noPrice},
	} {
		t.Run(name, func(t *testing.T) {
			here := create(t, tvShop(t))
			here.backEnd(addAt(x.sku, 1, x.own))
			here.do(setN(x.sku, 1)) // so the sold entry is not the event that wrote the price
			claim := here.offered(here.contextOf(here.state), 1)
			unaware := clientOf(t, here.shop, here.state)
			unaware.sell(claim)
			unaware.state = crdt.Join(unaware.state, here.do(setN(x.sku, 1)).State)
			if here.editor().ClearSale(here.state, claim) != nil {
				here.sell(claim)
			}
			for _, c := range []*client{here, unaware} {
				c.want(x.sku + "=1")
				c.wantPrice(x.sku, x.left)
			}
		})
	}
}

func TestSaleLeavesADiscountThatWasGivenAgain(t *testing.T) {
	c := create(t, tvShop(t))
	c.backEnd(addAt("TV", 1, 1))
	seen := c.contextOf(c.state)
	c.backEnd(addAt("TV", 2, 1)) // before the opening
	c.sell(c.offered(seen, 1))
	c.want("TV=2")
	c.wantPrice("TV", 1)

	claim := c.offered(c.contextOf(c.state), 2)
	elsewhere := clientOf(t, c.shop, c.state)
	elsewhere.backEnd(addAt("TV", 3, 1)) // after the opening
	c.sell(claim)
	c.state = crdt.Join(c.state, elsewhere.state)
	c.want("TV=3")
	c.wantPrice("TV", 1)
}

func TestSaleCancelsDecrementsOfSoldUnits(t *testing.T) {
	for _, x := range []struct {
		later         []Command // run after a checkout for 3 units was opened
		left, unknown string    // expected cart if the commands' order is known, and if it is not
	}{
		{[]Command{decrement("A", 3), addN("A", 2)}, "A=2", "A=2"},
		{[]Command{decrement("A", 1), decrement("A", 1), addN("A", 2)}, "A=2", "A=2"},
		{[]Command{decrement("A", 1), addN("A", 4), decrement("A", 1)}, "A=3", "A=4"},
		{[]Command{addN("A", 2), decrement("A", 2)}, "", "A=2"},
		{[]Command{addN("A", 10), decrement("A", 9)}, "A=1", "A=1"},
	} {
		for _, how := range []string{"one node", "one node, keys", "several nodes, keys", "several nodes"} {
			t.Run(how, func(t *testing.T) {
				c := create(t, shop{Now: ticking()}, addN("A", 3))
				claim := c.offered(c.contextOf(c.state), 3)
				for i, command := range x.later {
					if strings.HasPrefix(how, "several") {
						c.replica = newReplicaID()
					}
					if strings.HasSuffix(how, "keys") {
						c.keyed(strings.Repeat("k", i+1), command)
					} else {
						c.do(command)
					}
				}
				if c.editor().ClearSale(c.state, claim) != nil {
					c.sell(claim)
				}
				if how == "several nodes" {
					c.want(x.unknown)
				} else {
					c.want(x.left)
				}
			})
		}
	}
}

// A decrement made before the login cannot have counted the other cart's units, so it must not hide them after the sale.
func TestSaleKeepsUnitsOfTheOtherCart(t *testing.T) {
	for _, paying := range []string{"guest", "customer"} {
		for _, keyed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s pays, keyed %v", paying, keyed), func(t *testing.T) {
				guest, customer, _ := beforeLogin(t)
				do := func(c *client, key string, command Command) {
					if !keyed {
						key = ""
					}
					c.keyed(key, command)
				}
				payer, other := guest, customer
				if paying == "customer" {
					payer, other = customer, guest
				}
				do(other, "unsold", addN("A", 1))
				do(payer, "sold", addN("A", 3))
				claim := payer.offered(payer.contextOf(payer.state), 3)
				do(payer, "less", decrement("A", 1))
				customer.merge(guest)
				customer.want("A=3")
				customer.sell(claim)
				customer.want("A=1")
			})
		}
	}
}

func TestSaleKeepsADecrementMadeAfterTheLogin(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	guest.keyed("unsold", addN("A", 2))
	customer.keyed("sold", addN("A", 3))
	claim := customer.offered(customer.contextOf(customer.state), 3)
	customer.merge(guest)
	customer.keyed("less", decrement("A", 1))
	customer.sell(claim)
	customer.want("A=1")
}
