package rules

import (
	"errors"
	"math"
	"strings"
	"testing"
)

// stocking returns a shop that sells A, and AB after it in key order, under one quantity rule.
func stocking(t *testing.T, rule QuantityRule) shop {
	c := new(Catalogue)
	for _, sku := range []string{"A", "AB"} {
		if err := c.PutProduct(sku, priced(100, "EUR", "a"), nil, rule); err != nil {
			t.Fatal(err)
		}
	}
	return shop{Catalogue: func() *Catalogue { return c }}
}

func (c *client) wantLimit(want QuantityError, commands ...Command) {
	c.t.Helper()
	_, err := c.try(Request{Steps: stepsOf(commands)})
	if got, ok := errors.AsType[*QuantityError](err); !ok || *got != want || len(Faults(err)) != len(commands) {
		c.t.Fatalf("got %v, want %v for each command", err, want)
	}
	wantReason(c.t, err, QuantityExceeded)
}

func TestQuantityRules(t *testing.T) {
	c := create(t, stocking(t, QuantityRule{Min: 4, Step: 2, Max: new(int64(10))}))
	c.wantLimit(QuantityError{LimitMin, 4}, addN("A", 2), setN("AB", 2))
	c.wantLimit(QuantityError{LimitStep, 2}, setN("A", 5))
	c.do(addN("A", 4), addN("A", 2), addN("AB", 10))
	c.wantLimit(QuantityError{LimitMax, 10}, Add{Line: bySKU("A", Pair{"text", "Ann"}), Quantity: 6})
	c.do(Add{Line: bySKU("A", Pair{"text", "Ann"}), Quantity: 4})
	c.wantLimit(QuantityError{LimitMax, 10}, addN("A", 2))
	c.backEnd(addN("A", 1))
	c.want("A=7 AB=10 A(text:Ann)=4")
	check := c.editor().catalogs().Check(c.state, false)
	if u := check.Unavailable; len(u) != 2 || u[0].SKU != "A" || u[1].QuantityError != (QuantityError{LimitMax, 10}) {
		t.Errorf("got %+v, want both lines of A", u)
	}
}

func TestLoweringAndRetriesIgnoreQuantityRules(t *testing.T) {
	c := create(t, stocking(t, QuantityRule{}))
	c.keyed("k", addN("A", 9))
	c.shop = stocking(t, QuantityRule{Min: 20, Step: 4, Max: new(int64(0))})
	wantReplayed(t, c.keyed("k", addN("A", 9)), true)
	c.do(setN("A", 9), setN("A", 7), decrement("A", 2))
	c.wantLimit(QuantityError{LimitMax, 0}, addN("A", 1))
	c.want("A=5")
}

func TestQuantityRulesAndBackEndPrices(t *testing.T) {
	c := create(t, stocking(t, QuantityRule{Min: 2, Max: new(int64(3))}))
	c.backEnd(addAt("A", 1, 0), adjustableAt("AB", 2, 50))
	if check := c.editor().catalogs().Check(c.state, false); !check.OK() {
		t.Errorf("a gift is checked: %+v", check)
	}
	c.wantLimit(QuantityError{LimitMax, 3}, addN("AB", 2), Add{Line: bySKU("A", Pair{"size", "M"}), Quantity: 3})
}

func TestListingCheck(t *testing.T) {
	for pointer, l := range map[string]Listing{
		"/unit_price":    {UnitPrice: MaxPrice + 1},
		"/title":         {Title: new(strings.Repeat("x", MaxTitle+1))},
		"/image_url":     {ImageURL: new("javascript:x")},
		"/min_quantity":  {Quantities: QuantityRule{Min: -1}},
		"/quantity_step": {Quantities: QuantityRule{Step: -1}},
		"/max_quantity":  {Quantities: QuantityRule{Max: new(int64(-1))}},
	} {
		if got := errorWithReason(t, l.Check(), Invalid).Pointer; got != pointer {
			t.Errorf("got %s, want %s", got, pointer)
		}
	}
}

// listings is a live catalog whose entries are all confirmed.
type listings map[string]Listing

func (listings) Covers(string) bool                      { return true }
func (l listings) Listing(_, key string) (Listing, bool) { return l[key], true }
func (listings) Confirmed(string) bool                   { return true }
func (l listings) ForLimits() LiveListings               { return l }
func (l listings) WasLimited(_, key string) bool         { return l[key].Quantities.SalesLimit != nil }
func (listings) LimitHidden(string) bool                 { return false }

func TestSaleEndsAnyBackEndPriceWithALiveCatalog(t *testing.T) {
	c := create(t, shop{Now: ticking()})
	c.backEnd(addAt("A", 2, 5000))
	claim := c.offered(c.contextOf(c.state), 2)
	c.do(setN("A", 1))
	by := c.editor()
	by.Live = listings{"A": {ForSale: true, UnitPrice: 100}}
	c.state = applyDelta(c.state, by.ClearSale(c.state, claim))
	c.want("A=1")
	c.wantPrice("A", noPrice)
}

func TestRefusalsNameOnlyPossibleQuantities(t *testing.T) {
	for name, test := range map[string]struct {
		rule     QuantityRule
		quantity int64
		want     QuantityError
	}{
		"stock below the minimum":   {QuantityRule{Min: 3, Max: new(int64(2))}, 1, QuantityError{LimitMax, 0}},
		"above such a stock":        {QuantityRule{Min: 3, Max: new(int64(2))}, 3, QuantityError{LimitMax, 0}},
		"stock below one pack":      {QuantityRule{Step: 6, Max: new(int64(4))}, 1, QuantityError{LimitMax, 0}},
		"no pack within the limits": {QuantityRule{Min: 4, Step: 3, Max: new(int64(5))}, 3, QuantityError{LimitMax, 0}},
		"part of a pack in stock":   {QuantityRule{Step: 6, Max: new(int64(10))}, 12, QuantityError{LimitMax, 6}},
		"minimum between two packs": {QuantityRule{Min: 4, Step: 3}, 3, QuantityError{LimitMin, 6}},
		"minimum near overflow":     {QuantityRule{Min: math.MaxInt64, Step: 2}, 2, QuantityError{LimitMin, math.MaxInt64}},
	} {
		t.Run(name, func(t *testing.T) {
			create(t, stocking(t, test.rule)).wantLimit(test.want, addN("A", test.quantity))
		})
	}
}

func TestVariantsShareTheirStock(t *testing.T) {
	products, stock := new(Catalogue), &SharedStock{Units: 3}
	for _, sku := range []string{"A", "OWN", "Z"} {
		if err := products.PutProduct(sku, priced(100, "EUR", "a"), nil, QuantityRule{Max: new(int64(3))}); err != nil {
			t.Fatal(err)
		}
	}
	products.ShareStock("A", stock)
	products.ShareStock("Z", stock)

	c := create(t, shop{Catalogue: func() *Catalogue { return products }})
	c.do(addN("A", 2), addN("OWN", 3), addN("Z", 1))
	c.wantLimit(QuantityError{LimitMax, 3}, addN("A", 1), Add{Line: bySKU("Z", Pair{"text", "Ann"}), Quantity: 1})
	if check := c.editor().catalogs().Check(c.state, false); !check.OK() {
		t.Errorf("the whole stock cannot be bought: %+v", check)
	}

	c.backEnd(addN("Z", 2))
	check := c.editor().catalogs().Check(c.state, false)
	if u := check.Unavailable; len(u) != 2 || u[0].SKU != "A" || u[1].SKU != "Z" {
		t.Errorf("got %+v, want the lines of A and Z", u)
	}
	c.do(setN("Z", 2)) // still too many, but fewer
}
