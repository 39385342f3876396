package rules

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// priced returns the details of a product with a price and a title.
func priced(amount int64, currency, title string) Details {
	return Details{UnitPrice: &Money{amount, currency}, Title: &title}
}

func catalogOf(t testing.TB, products map[string][]Details) *Catalogue {
	t.Helper()
	c := new(Catalogue)
	for sku, offers := range products {
		for _, d := range offers {
			if err := c.Put(sku, d); err != nil {
				t.Fatal(err)
			}
		}
	}
	return c
}

// offers formats the lines of a cart with their prices and titles.
func offers(s *State) string {
	var v View
	v.Read(ID{}, s, DefaultLimits)
	text := ""
	for i := range v.Lines {
		l := &v.Lines[i]
		price, _ := l.line.Registers.Get(registerPrice)
		title, _ := l.line.Registers.Get(registerTitle)
		text += fmt.Sprintf("%s=%d %s %s;", l.SKU, l.Quantity, price, title)
	}
	return text
}

func TestCatalog(t *testing.T) {
	sold := catalogOf(t, map[string][]Details{"A": {priced(100, "EUR", "a"), priced(90, "USD", "an a")}, "B": {priced(7, "USD", "b")}})
	c := create(t, shop{Catalogue: func() *Catalogue { return sold }}, addN("A", 1))
	want := func(text string) {
		t.Helper()
		if got := offers(c.read()); got != text {
			t.Errorf("got cart %s, want %s", got, text)
		}
	}
	want("A=1 100 a;")
	for _, tc := range []struct {
		command Command
		reason  Reason
		pointer string
	}{
		{addN("C", 1), Invalid, "/sku"},
		{setN("C", 1), Invalid, "/sku"},
		{addN("B", 1), WrongCurrency, "/sku"},
		{setN("B", 1), WrongCurrency, "/sku"},
	} {
		if e := c.rejection(tc.reason, tc.command); e.Pointer != tc.pointer {
			t.Errorf("%+v: error %v has the wrong pointer %q", tc.command, e, e.Pointer)
		}
	}
	if _, err := c.editor().Create(t.Context(), "EUR", Token{}, stepsOf([]Command{addN("C", 1)})); errorWithReason(t, err, Invalid).Pointer != "/sku" {
		t.Error(err)
	}

	// An add does not rewrite unchanged registers.
	before := c.read()
	c.do(addN("A", 1))
	if l, was := c.read().Line("A"), before.Line("A"); fmt.Sprint(l.Registers) != fmt.Sprint(was.Registers) {
		t.Errorf("got registers %v, want %v", l.Registers, was.Registers)
	}

	// A back end may add products that are not in the catalog, and its explicit values override the catalog's.
	c.backEnd(addN("C", 1), addN("B", 1), Add{Line: bySKU("A"), Quantity: 1, Details: Details{UnitPrice: &Money{80, "EUR"}}})
	want("A=3 80 a;C=1  ;B=1  ;")
	c.backEnd(addN("A", 1))
	c.keyed("k", addN("A", 1))
	want("A=5 100 a;C=1  ;B=1  ;")

	// After a catalog change, lines keep their prices until they are added again, and retries are still recognized.
	sold = catalogOf(t, map[string][]Details{"B": {priced(8, "EUR", "b")}})
	wantReplayed(t, c.keyed("k", addN("A", 1)), true)
	c.do(addN("B", 1), remove("C"))
	want("A=5 100 a;B=2 8 b;")
	if e := c.rejection(Invalid, Add{Line: byID("A"), Quantity: 1}); e.Pointer != "/line_item_id" {
		t.Errorf("error %v: got pointer %q, want /line_item_id", e, e.Pointer)
	}
	sold = nil
	c.do(addN("C", 1))
	want("A=5 100 a;C=1  ;B=2 8 b;")
}

func TestCatalogRejectsInvalidProducts(t *testing.T) {
	c := catalogOf(t, map[string][]Details{"A": {priced(100, "EUR", "a")}})
	for pointer, put := range map[string]func() error{
		"/sku":                 func() error { return c.Put(" ", priced(1, "EUR", "")) },
		"/unit_price":          func() error { return c.Put("B", Details{}) },
		"/unit_price/amount":   func() error { return c.Put("B", priced(-1, "EUR", "")) },
		"/unit_price/currency": func() error { return c.Put("B", priced(1, "euro", "")) },
		"/title":               func() error { return c.Put("B", priced(1, "EUR", "a\nb")) },
	} {
		if e := errorWithReason(t, put(), Invalid); e.Pointer != pointer {
			t.Errorf("error %v: got pointer %q, want %q", e, e.Pointer, pointer)
		}
	}
	if e := errorWithReason(t, c.Put("A", priced(2, "EUR", "")), Invalid); e.Pointer != "/sku" || c.Len() != 1 {
		t.Errorf("error %v: got pointer %q and %d prices, want /sku and 1", e, e.Pointer, c.Len())
	}
}

// A request finds a product by any spelling of its SKU, and prefers an exact match.
func TestCatalogSpellings(t *testing.T) {
	sold := catalogOf(t, map[string][]Details{"NE\u0301\u00a0": {priced(1, "EUR", "")}, "B": {priced(2, "EUR", "")}, "B ": {priced(3, "EUR", "")}})
	s := shop{Catalogue: func() *Catalogue { return sold }}
	for sku, want := range map[string]string{
		"NÉ": "NÉ=1 1 ;", "\u200b NÉ": "NÉ=1 1 ;", "NE\u0301\u00a0": "NÉ=1 1 ;", `="NÉ"`: "NÉ=1 1 ;", "B": "B=1 2 ;", " B": "B=1 2 ;", "B ": "B =1 3 ;",
	} {
		if got := offers(create(t, s, addN(sku, 1)).read()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, other := range []string{"né", "NE", "N É"} {
		if _, known := sold.Find(other, "EUR", time.Time{}); known {
			t.Errorf("found %q, want no match", other)
		}
	}
	if sold.Products() != 2 || sold.Len() != 3 {
		t.Errorf("got %d products and %d prices, want 2 and 3", sold.Products(), sold.Len())
	}
}

// Each add checks whether the sale price currently applies.
func TestCatalogSale(t *testing.T) {
	began, sold := time.Now(), new(Catalogue)
	if err := sold.PutOnSale("A", priced(100, "EUR", "a"), &Sale{80, began.Add(time.Second), began.Add(3 * time.Second)}); err != nil {
		t.Fatal(err)
	}
	var passed atomic.Int64
	now := func() time.Time { return began.Add(time.Duration(passed.Load()) * time.Second) }
	c := create(t, shop{Now: now, Catalogue: func() *Catalogue { return sold }})
	for _, want := range []string{"A=1 100 a;", "A=2 80 a;", "A=3 80 a;", "A=4 100 a;"} {
		c.do(addN("A", 1))
		if offers(c.read()) != want {
			t.Errorf("got cart %s, want %s", offers(c.read()), want)
		}
		passed.Add(1)
	}
}

// Records of all sizes are found in every page, including records whose SKU hashes collide.
func TestCatalogPages(t *testing.T) {
	var skus []string
	for i, byHash := 0, map[uint32]string{}; skus == nil; i++ {
		sku := fmt.Sprint("S", i)
		if other, taken := byHash[hashSKU(sku)]; taken {
			skus = []string{sku, other}
		}
		byHash[hashSKU(sku)] = sku
	}
	for len(skus) <= MaxTitle {
		skus = append(skus, fmt.Sprint(len(skus)))
	}
	products := make(map[string][]Details)
	for i, sku := range skus {
		products[sku] = []Details{priced(int64(i), "EUR", strings.Repeat("x", i))}
	}
	sold := catalogOf(t, products)
	for i, sku := range skus {
		if d, _ := sold.Find(sku+" ", "EUR", time.Time{}); d == nil || d.UnitPrice.Amount != int64(i) || len(*d.Title) != i || d.ImageURL != nil {
			t.Errorf("Find(%s) returned the wrong details: %+v", sku, d)
		}
	}
}
