package rules

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"cartd/crdt"
)

// repricing returns the event of a checkout's repricing, or nil.
func (c *client) repricing() *crdt.Delta {
	by := c.editor()
	check := by.catalogs().Check(c.state, false)
	return by.Reprice(c.state, by.catalogs(), &check)
}

// reprice applies a repricing after a round trip through the codec, and checks that a second one writes nothing.
func (c *client) reprice() {
	c.t.Helper()
	d := c.repricing()
	if d == nil {
		c.t.Fatal("nothing was repriced")
	}
	d, err := crdt.DecodeDelta(crdt.AppendDelta(nil, d))
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = applyDelta(c.state, d)
	if newest := (&crdt.Delta{State: *c.state}).Newest(); newest > c.state.Lifetime.Updated {
		c.t.Error("a write is dated after the cart's last change")
	}
	if c.repricing() != nil {
		c.t.Error("a second repricing is an event")
	}
}

// replicaSelling returns another replica of the cart, on a node that sells A at the given price.
func (c *client) replicaSelling(price int64) *client {
	other := clientOf(c.t, c.shop, c.state)
	other.shop.Catalogue = selling(c.t, map[string]int64{"A": price})
	return other
}

func skusOf(lines []LineView) (skus []string) {
	for _, l := range lines {
		skus = append(skus, l.SKU)
	}
	return skus
}

func TestCheckCart(t *testing.T) {
	c := create(t, shop{Catalogue: selling(t, map[string]int64{"same": 1, "changed": 1, "gone": 1, "dollars": 1, "removed": 1, "equal": 1, "own": 1})})
	c.do(addN("same", 1), Add{Line: bySKU("changed", Pair{"size", "M"}), Quantity: 1}, addN("gone", 1), addN("dollars", 1), addN("removed", 1), remove("removed"))
	c.backEnd(addAt("equal", 1, 1), addAt("own", 1, 5), addAt("own unlisted", 1, 5), addN("now listed", 1), addN("unlisted", 1))
	now := selling(t, map[string]int64{"same": 1, "changed": 2, "removed": 2, "equal": 2, "own": 2, "now listed": 0})()
	if err := now.Put("dollars", priced(1, "USD", "")); err != nil {
		t.Fatal(err)
	}
	check := Catalogs{File: now, At: time.Now()}.Check(c.state, true)
	got := fmt.Sprint(skusOf(check.Outdated), skusOf(check.NotForSale), skusOf(check.Unpriced))
	if want := "[changed equal now listed] [gone dollars] [now listed unlisted]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if check := (Catalogs{}).Check(c.state, true); !check.OK() {
		t.Error("lines are rejected without a catalog")
	}
}

func TestRepriceAfterASaleEnds(t *testing.T) {
	clock, catalog := newClock(), new(Catalogue)
	if err := catalog.PutOnSale("A", priced(900, "EUR", "a"), &Sale{Amount: 500, Until: clock.Now().Add(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	c := create(t, shop{Catalogue: func() *Catalogue { return catalog }, Now: clock.Now}, addN("A", 1))
	if c.repricing() != nil {
		t.Error("repriced during the sale")
	}
	before := c.state.Lifetime
	clock.advance(time.Hour)
	c.reprice()
	c.want("A=1")
	c.wantPrice("A", 900)
	if got := c.state.Lifetime; got.Expires != before.Expires || !got.Updated.Time().Equal(before.Updated.Time()) {
		t.Errorf("the lifetime went from %v to %v", before, got)
	}
}

func TestRepriceText(t *testing.T) {
	c := create(t, shop{Catalogue: selling(t, map[string]int64{"A": 1, "B": 1, "C": 1})})
	for _, sku := range []string{"A", "B", "C"} {
		c.backEnd(Add{bySKU(sku), 1, Details{Title: new("old")}})
	}
	now := catalogOf(t, map[string][]Details{"A": {priced(2, "EUR", "new")}, "B": {{UnitPrice: &Money{2, "EUR"}}}, "C": {priced(1, "EUR", "new")}})
	c.shop.Catalogue = func() *Catalogue { return now }
	c.reprice()
	if got, want := offers(c.state), "A=1 2 new;B=1 2 old;C=1 1 old;"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRepriceStaysWithinTheTextLimit(t *testing.T) {
	c := create(t, shop{})
	products, image := make(map[string][]Details), "https://shop.example/"+strings.Repeat("x", 2000)
	for i := range 600 {
		c.state = author{t, c.replica, time.Now()}.apply(c.state, addN(fmt.Sprint(i), 1))
		products[fmt.Sprint(i)] = []Details{{UnitPrice: &Money{1, "EUR"}, ImageURL: &image}}
	}
	now := catalogOf(t, products)
	c.shop.Catalogue = func() *Catalogue { return now }
	c.reprice()
	const names = 600 * 3 // bytes per line for the register names and the price
	if got, limit := textOf(c.state), DefaultLimits.maxText(c.state); got > limit+names || got < limit-len(image) {
		t.Errorf("the cart has %d bytes of text, want about %d", got, limit)
	}
}

func TestRepriceAndConcurrentWrites(t *testing.T) {
	for name, test := range map[string]struct {
		write func(*client)
		want  string
	}{
		"a removal":          {func(c *client) { c.do(remove("A")) }, ""},
		"a decrement":        {func(c *client) { c.do(decrement("A", 1)) }, "A=1 130 ;"},
		"a back end's price": {func(c *client) { c.backEnd(Set{bySKU("A"), 2, priced(5, "EUR", "own")}) }, "A=2 5 own;"},
	} {
		for _, first := range []Add{addAt("A", 2, 100), addN("A", 2)} {
			t.Run(name, func(t *testing.T) {
				c := create(t, shop{Now: ticking()}, first)
				repricing := c
				for _, price := range []int64{110, 120, 130} {
					repricing = repricing.replicaSelling(price)
					repricing.reprice()
				}
				test.write(c)
				if got := offers(crdt.Join(c.state, repricing.state)); got != test.want {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		}
	}
}

func TestRepriceWithDifferentCatalogs(t *testing.T) {
	c := create(t, shop{Now: ticking()}, addAt("A", 1, 100))
	behind, current := c.replicaSelling(110), c.replicaSelling(120)
	behind.reprice()
	current.reprice()
	behind.state, current.state = crdt.Join(behind.state, current.state), crdt.Join(current.state, behind.state)
	if !bytes.Equal(crdt.AppendState(nil, behind.state), crdt.AppendState(nil, current.state)) {
		t.Fatal("the replicas differ")
	}
	// Whichever write won, the next repricing replaces it on both replicas.
	next := behind.replicaSelling(130)
	next.reprice()
	current.state = crdt.Join(current.state, next.state)
	current.wantPrice("A", 130)
}

func TestRepriceLeavesADormantCart(t *testing.T) {
	_, customer, clock := beforeLogin(t)
	customer.do(addAt("A", 1, 100))
	clock.advance(CustomerTimeToLive + time.Hour)
	if c := customer.replicaSelling(120); c.repricing() != nil {
		t.Error("an expired cart was repriced")
	}
}

func TestNotForSaleError(t *testing.T) {
	var lines []LineView
	for sku := range strings.FieldsSeq("A A B C D E F G") {
		lines = append(lines, LineView{SKU: sku})
	}
	e, ok := errors.AsType[*Error](&NotForSaleError{lines})
	if !ok || e.Reason != CheckoutConflict || !strings.HasSuffix(e.Detail, `"A", "B", "C", "D", "E" and 2 more`) {
		t.Errorf("got %v", e)
	}
}
