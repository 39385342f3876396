package rules

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestBoundsOfFields(t *testing.T) {
	long := func(n int) string { return strings.Repeat("x", n) }
	pairs := func(n int) (pairs []Pair) {
		for i := range n {
			pairs = append(pairs, Pair{fmt.Sprint("o", i), "v"})
		}
		return pairs
	}
	details := func(d Details) Add { return Add{Line: bySKU("A"), Quantity: 1, Details: d} }
	metadata := func(name string, value *string) MetadataPatch {
		return MetadataPatch{Edits: []MetadataEdit{{name, value}}}
	}
	many := func(n int, value *string) (p MetadataPatch) {
		for i := range n {
			p.Edits = append(p.Edits, MetadataEdit{fmt.Sprint("m", i), value})
		}
		return p
	}
	text := func(s string) **string { return new(&s) }
	for _, tc := range []struct {
		name    string
		command Command
		pointer string // expected pointer of the error, or "ok" for no error
	}{
		{"quantity 0", addN("A", 0), "/quantity"},
		{"quantity -1", addN("A", -1), "/quantity"},
		{"maximum quantity", addN("A", 9999), "ok"},
		{"quantity over the limit", addN("A", 10000), "/quantity"},
		{"set below 0", setN("A", -1), "/quantity"},
		{"set to the maximum", setN("A", 9999), "ok"},
		{"set over the limit", setN("A", 10000), "/quantity"},
		{"decrement by 0", decrement("A", 0), "/quantity"},
		{"decrement over the limit", decrement("A", 10000), "/quantity"},

		{"blank sku", addN(" ", 1), "/sku"},
		{"long sku", addN(long(128), 1), "ok"},
		{"too long sku", addN(long(129), 1), "/sku"},
		{"sku with NUL", addN("A\x00B", 1), "/sku"},
		{"sku with a line feed", addN("A\nB", 1), "/sku"},
		{"sku that is not UTF-8", addN("A\xff", 1), "/sku"},
		{"sku with a direction override", addN("A\u202eB", 1), "/sku"},
		{"removal of a bad sku", Remove{bySKU("\x01")}, "/sku"},
		{"set of a bad sku", setN("\x01", 1), "/sku"},
		{"decrement of a bad sku", decrement("\x01", 1), "/sku"},
		{"description of a bad sku", Describe{Line: bySKU("\x01")}, "/sku"},

		{"all options", Add{Line: bySKU("A", pairs(16)...), Quantity: 1}, "ok"},
		{"too many options", Add{Line: bySKU("A", pairs(17)...), Quantity: 1}, "/options"},
		{"option without a name", Add{Line: bySKU("A", Pair{"", "x"}), Quantity: 1}, "/options/"},
		{"option without a value", Add{Line: bySKU("A", Pair{"x", ""}), Quantity: 1}, "ok"},
		{"long option", Add{Line: bySKU("A", Pair{long(64), long(1024)}), Quantity: 1}, "ok"},
		{"too long name of an option", Add{Line: bySKU("A", Pair{long(65), "x"}), Quantity: 1}, "/options/" + long(65)},
		{"too long value of an option", Add{Line: bySKU("A", Pair{"x/~", long(1025)}), Quantity: 1}, "/options/x~1~0"},
		{"option with NUL", Add{Line: bySKU("A", Pair{"x", "\x00"}), Quantity: 1}, "/options/x"},
		{"option twice", Add{Line: bySKU("A", Pair{"x", "1"}, Pair{"y", "1"}, Pair{"x", "2"}), Quantity: 1}, "/options/x"},

		{"price 0", details(Details{UnitPrice: &Money{0, "EUR"}}), "ok"},
		{"negative price", details(Details{UnitPrice: &Money{-1, "EUR"}}), "/unit_price/amount"},
		{"highest price", details(Details{UnitPrice: &Money{MaxPrice, "EUR"}}), "ok"},
		{"price over the limit", details(Details{UnitPrice: &Money{MaxPrice + 1, "EUR"}}), "/unit_price/amount"},
		{"no currency", details(Details{UnitPrice: &Money{1, ""}}), "/unit_price/currency"},
		{"lowercase currency", details(Details{UnitPrice: &Money{1, "eur"}}), "/unit_price/currency"},
		{"unknown currency", details(Details{UnitPrice: &Money{1, "XYZ"}}), "/unit_price/currency"},

		{"long title", details(Details{Title: new(long(512))}), "ok"},
		{"too long title", details(Details{Title: new(long(513))}), "/title"},
		{"title with a tab", details(Details{Title: new("a\tb")}), "/title"},
		{"long image URL", details(Details{ImageURL: new("https://x.test/" + long(2048-15))}), "ok"},
		{"too long image URL", details(Details{ImageURL: new("https://x.test/" + long(2048-14))}), "/image_url"},
		{"image URL without a host", details(Details{ImageURL: new("https:///x")}), "/image_url"},
		{"relative image URL", details(Details{ImageURL: new("/x.png")}), "/image_url"},
		{"image URL of a script", details(Details{ImageURL: new("javascript:alert(1)")}), "/image_url"},
		{"unparsable image URL", details(Details{ImageURL: new("https://%zz")}), "/image_url"},
		{"empty image URL", details(Details{ImageURL: new("")}), "/image_url"},

		{"long metadata", details(Details{Metadata: metadata(long(64), new(long(512)))}), "ok"},
		{"metadata without a name", details(Details{Metadata: metadata("", nil)}), "/metadata/"},
		{"too long name of metadata", details(Details{Metadata: metadata(long(65), nil)}), "/metadata/" + long(65)},
		{"too long value of metadata", Update{Metadata: metadata("k", new(long(513)))}, "/metadata/k"},
		{"bad value of metadata", Set{Line: bySKU("A"), Quantity: 1, Details: Details{Metadata: metadata("k", new("\x7f"))}}, "/metadata/k"},
		{"bad value of a description", Describe{Line: bySKU("A"), Details: Details{Metadata: metadata("k", new("\x7f"))}}, "/metadata/k"},
		{"many deletions", Update{Metadata: many(1000, nil)}, "ok"},
		{"too many edits", Update{Metadata: many(81, new(""))}, "/metadata"},

		{"long note", Update{Note: text(long(2000))}, "ok"},
		{"too long note", Update{Note: text(long(2001))}, "/note"},
		{"note of two lines", Update{Note: text("a\n\tb")}, "ok"},
		{"note with a bell", Update{Note: text("a\a")}, "/note"},
		{"email", Update{Email: text(long(249) + "@b.de")}, "ok"},
		{"too long email", Update{Email: text(long(250) + "@b.de")}, "/email"},
		{"email without a name", Update{Email: text("@b.de")}, "/email"},
		{"email without a host", Update{Email: text("b@")}, "/email"},
		{"email without an at", Update{Email: text("b.de")}, "/email"},
		{"email with a space", Update{Email: text("a b@c.de")}, "/email"},
		{"blank email", Update{Email: text("")}, "ok"},

		{"long code", PutCode{long(64)}, "ok"},
		{"too long code", PutCode{long(65)}, ""},
		{"blank code", PutCode{" "}, ""},
		{"bad code", RemoveCode{"\x00"}, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := create(t, shop{})
			before := c.read()
			_, err := c.try(Request{Steps: []Step{{Command: addN("Z", 1)}, {Command: tc.command}}})
			if tc.pointer == "ok" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			if e := errorWithReason(t, err, Invalid); e.Pointer != tc.pointer {
				t.Errorf("got pointer %q, want %q", e.Pointer, tc.pointer)
			}
			var step *StepError
			if !errors.As(err, &step) || step.Step != 1 {
				t.Errorf("got error %v, want one for step 1", err)
			}
			if c.read() != before {
				t.Error("a rejected request changed the cart")
			}
		})
	}
}
