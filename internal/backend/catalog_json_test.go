package backend

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"cartd/cart"
	"cartd/cart/rules"
)

var mugsAndTee = []rules.Item{item("MUG"), item("MUG", "color", "blue"), item("MUG", "color", "red"), item("TEE")}

// summarize lists each result's price, with * for a match of any options, - for not for sale, and ! for an error.
func summarize(r catalogResponse) string {
	var all []string
	for _, r := range r.results {
		switch {
		case r.err != nil:
			all = append(all, "!")
		case !r.listing.ForSale:
			all = append(all, "-")
		case r.listing.AnyOptions:
			all = append(all, fmt.Sprint(r.listing.UnitPrice, "*"))
		default:
			all = append(all, fmt.Sprint(r.listing.UnitPrice))
		}
	}
	return strings.Join(all, " ")
}

var lookupTests = []struct{ items, want, fault string }{
	{`[]`, "- - - -", ""},
	{`null`, "- - - -", ""},
	{`[{"sku":"MUG","unit_price":1,"unknown":{}}]`, "1* 1* 1* -", ""},
	{`[{"sku":"MUG","options":null,"unit_price":0,"currency":"eur","title":null}]`, "0* 0* 0* -", ""},
	{`[{"sku":"MUG","options":{},"unit_price":1},{"sku":"TEE","options":[ ],"unit_price":2}]`, "1 - - 2", ""},
	{`[{"sku":"MUG","unit_price":1},{"sku":"MUG","options":{"color":"blue"},"unit_price":2}]`, "1* 2 1* -", ""},
	{`[{"sku":"MUG","options":{"color":"blue"},"unit_price":2},{"sku":"MUG","unit_price":1}]`, "1* 2 1* -", ""},
	{`[{"sku":"MUG","options":{"color":"green"},"unit_price":2}]`, "- - - -", ""},
	{`[{"sku":"MUG","unit_price":1,"max_quantity":3},{"sku":"MUG","unit_price":1,"max_quantity":3}]`, "1* 1* 1* -", ""},

	// These faults cost no item its result.
	{`[{"sku":"MUG","unit_price":1},{"sku":"TEE","unit_price":2},{"sku":"CAP","unit_price":3}]`, "1* 1* 1* 2*", `"CAP", which was not requested`},
	{`[{"sku":"TEE","unit_price":2,"title":"a\u001bb"}]`, "- - - 2*", "control character"},
	{`[{"sku":"TEE","unit_price":2,"image_url":"javascript:alert(1)"}]`, "- - - 2*", "URL"},

	// These fail single items.
	{`[{"sku":"mug","unit_price":1},{"sku":"TEE","unit_price":2}]`, "! ! ! 2*", `"mug", which was not requested`},
	{`[{"sku":"MUG","unit_price":1},{"sku":"TEE","unit_price":2.5}]`, "1* 1* 1* !", `SKU "TEE": /items/1/unit_price must be a 64-bit integer`},
	{`[{"sku":"MUG","unit_price":1},{"sku":"MUG","options":{"color":"red"},"unit_price":"2"}]`, "1* 1* ! -", "found string"},
	{`[{"sku":"TEE","unit_price":{"amount":1,"currency":"EUR"}}]`, "- - - !", "found object"},
	{`[{"sku":"TEE","unit_price":1,"currency":"USD"}]`, "- - - !", `/items/0/currency is "USD"`},
	{`[{"sku":"TEE","unit_price":null}]`, "- - - !", "unit_price is missing"},
	{`[{"sku":"TEE","unit_price":-1}]`, "- - - !", "price"},
	{`[{"sku":"TEE","unit_price":100000000001}]`, "- - - !", "price"},
	{`[{"sku":"TEE","unit_price":99999999999999999999}]`, "- - - !", "64-bit integer"},
	{`[{"sku":"TEE","unit_price":1,"quantity_step":-1}]`, "- - - !", "quantity_step"},
	{`[{"sku":"TEE","unit_price":1},{"sku":"TEE","unit_price":2}]`, "- - - !", "repeats"},
	{`[{"sku":"TEE","unit_price":1},{"sku":"TEE","unit_price":1,"max_quantity":0}]`, "- - - !", "repeats"},
	{`[{"sku":"TEE","unit_price":1,"sales_limit":-1}]`, "- - - !", "sales_limit is -1"},
	{`[{"sku":"TEE","unit_price":1,"sales_limit":1},{"sku":"TEE","unit_price":1,"sales_limit":2}]`, "- - - !", "repeats"},

	// These fail the whole response.
	{`{"MUG":1}`, "", "/items must be an array"},
	{`[1]`, "", "/items/0 must be an object"},
	{`[{"unit_price":1}]`, "", "/items/0/sku is missing"},
	{`[{"sku":7,"unit_price":1}]`, "", "/items/0/sku must be a string"},
	{`[{"sku":"MUG","options":{"size":7},"unit_price":1}]`, "", "/items/0/options must be an object"},
	{`[],"ttl":"60"`, "", "/ttl must be a number"},
	{`[],"ttl":-1`, "", "/ttl must not be negative"},
}

func TestDecodeLookup(t *testing.T) {
	for _, test := range lookupTests {
		r, err := decodeLookup([]byte(`{"items":`+test.items+`}`), "EUR", mugsAndTee)
		got, fault := summarize(r), ""
		if err != nil {
			fault = err.Error()
		} else if r.warning != nil {
			fault = r.warning.Error()
		}
		failed := got == "" || strings.Contains(got, "!")
		if got != test.want || failed != (err != nil) || !strings.Contains(fault, test.fault) || (fault == "") != (test.fault == "") {
			t.Errorf("%s: got %q and %q, want %q and %q", test.items, got, fault, test.want, test.fault)
		}
	}
}

func TestDecodeListing(t *testing.T) {
	const body = "\ufeff" + `{"items":[{"sku":"MUG","unit_price":1400,"title":"<b>Mug</b>","image_url":"https://shop.example/m.png",
		"min_quantity":2,"max_quantity":12,"quantity_step":2},{"sku":"TEE","unit_price":1,"max_quantity":-3,"image_url":"/t.png"}],"ttl":1e300}`
	r, err := decodeLookup([]byte(body), "EUR", mugsAndTee)
	if err != nil {
		t.Fatal(err)
	}
	mug, tee := r.results[0].listing, r.results[3].listing
	if q := mug.Quantities; *mug.Title != "<b>Mug</b>" || *mug.ImageURL != "https://shop.example/m.png" || q.Min != 2 || *q.Max != 12 || q.Step != 2 {
		t.Errorf("got %+v", mug)
	}
	if tee.Title != nil || tee.ImageURL != nil || *tee.Quantities.Max != 0 || r.ttl != maxTTL {
		t.Errorf("got %+v with ttl %v", tee, r.ttl)
	}
}

func TestFaultyItemSparesOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, respond(`{"items":[{"sku":"MUG","unit_price":1,"image_url":"m.png"},{"sku":"TEE","unit_price":2.5},{"sku":"CAP","unit_price":3}]}`))
		c := s.catalog()
		if _, err := c.Fetch(t.Context(), "EUR", mugsAndTee); !hasCause(err, Invalid) {
			t.Errorf("got %v", err)
		}
		wantCached(t, c, item("MUG"), cart.Fresh)
		wantCached(t, c, item("TEE"), cart.Missing)
		wantCached(t, c, item("CAP"), cart.Missing)
		if log := s.logged(); !strings.Contains(log, "found number 2.5") || !strings.Contains(log, "ignoring part of a response") {
			t.Errorf("got the log %s", log)
		}
	})
}

// wantPrintable fails the test if err is unsafe for a terminal or a log.
func wantPrintable(t *testing.T, err *Error) {
	t.Helper()
	if err != nil && (len([]rune(err.Error())) > maxMessage || strings.ContainsFunc(err.Error(), func(r rune) bool { return !unicode.IsPrint(r) })) {
		t.Errorf("got the error %q", err)
	}
}

func FuzzDecodeLookup(f *testing.F) {
	for _, test := range lookupTests {
		f.Add([]byte(`{"items":` + test.items + `}`))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := decodeLookup(body, "EUR", mugsAndTee)
		wantPrintable(t, err)
		wantPrintable(t, r.warning)
		if err == nil && (len(r.results) != len(mugsAndTee) || strings.Contains(summarize(r), "!")) || r.ttl < 0 || r.ttl > 24*time.Hour {
			t.Errorf("got %+v, %v", r, err)
		}
		for _, result := range r.results {
			if result.err == nil && (result.listing.Check() != nil || result.listing.ForSale != (result.match != noMatch)) {
				t.Errorf("accepted %+v", result)
			}
		}
	})
}
