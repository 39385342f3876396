package rules

import (
	"strings"
	"testing"
)

// storedAddress returns a as a cart stores it, and checks that both addresses of the cart agree.
func storedAddress(t *testing.T, a Address) Address {
	t.Helper()
	v := View{state: create(t, shop{}, shipTo(a)).state}
	shipping, _ := v.ShippingAddress()
	billing, _ := v.BillingAddress()
	if shipping != billing {
		t.Errorf("the shipping address is %q, but the billing address is %q", shipping, billing)
	}
	return shipping
}

func TestCountryCodes(t *testing.T) {
	for sent, want := range map[string]string{
		"de": "DE", " De ": "DE", "xk": "XK", "ic": "IC", "IC": "IC", "EA": "EA", "AC": "AC", "TA": "TA", "CP": "CP", "DG": "DG", "CQ": "CQ", "XI": "XI",
	} {
		if got := storedAddress(t, Address{Country: sent}).Country; got != want {
			t.Errorf("%q is stored as %q, want %q", sent, got, want)
		}
	}
	for sent, hint := range map[string]string{"uk": "GB", "EU": "ISO", "ZZ": "ISO", "deu": "ISO", "d\ne": "ISO", "ıt": "ISO", "d\xff": "ISO"} {
		err := create(t, shop{}).rejection(Invalid, Update{ShippingAddress: new(&Address{Country: sent})})
		if err.Pointer != "/shipping_address/country" || !strings.Contains(err.Detail, hint) {
			t.Errorf("%q: got %s: %s", sent, err.Pointer, err.Detail)
		}
	}
}

func TestStreetsWithLineBreaks(t *testing.T) {
	for _, lineBreak := range []string{"\n", "\r\n", "\r", "\v", "\f", "\u0085", "\u2028", "\u2029", " \n\t\n "} {
		got := storedAddress(t, Address{Country: "US", Line1: "1 Main St" + lineBreak + "Flat 4"})
		if got.Line1 != "1 Main St" || got.Line2 != "Flat 4" {
			t.Errorf("%q: got %q and %q", lineBreak, got.Line1, got.Line2)
		}
	}
	full, half := strings.Repeat("x", MaxAddressField), strings.Repeat("y", 126)
	for _, test := range []struct{ sent, want [2]string }{
		{[2]string{"a\nb\nc", "d"}, [2]string{"a", "b, c, d"}},
		{[2]string{"a", "b\r\nc"}, [2]string{"a", "b, c"}},
		{[2]string{"", "b\nc"}, [2]string{"b", "c"}},
		{[2]string{"", "b\n"}, [2]string{"", "b"}},
		{[2]string{"\n", "\u2028"}, [2]string{"", ""}},
		{[2]string{"a\n\u200b\nb", ""}, [2]string{"a", "b"}},
		{[2]string{full + "\n" + full, ""}, [2]string{full, full}},
		{[2]string{"a\nb", full}, [2]string{"a, b", full}},
		// Release 0.11.0 accepts U+2028 in two full fields.
		{[2]string{half + "\u2028" + half, half + "\u2028" + half}, [2]string{half + ", " + half, half + ", " + half}},
	} {
		a := storedAddress(t, Address{Country: "US", Line1: test.sent[0], Line2: test.sent[1]})
		if got := [2]string{a.Line1, a.Line2}; got != test.want {
			t.Errorf("%q is stored as %q, want %q", test.sent, got, test.want)
		}
	}
}

func TestInvalidStreets(t *testing.T) {
	full := strings.Repeat("x", MaxAddressField)
	for _, test := range []struct{ line1, line2, field, detail string }{
		{full + "\nb", full, "line1", "does not fit"},
		{strings.Repeat("a\n", 200), "", "line1", "does not fit"},
		{full + "x", "", "line1", "256 bytes"},
		{"a\nb", full + "x", "line2", "256 bytes"},
		{"a\nb\x00c", "", "line1", "U+0000"},
		{"a\nb\xff", "", "line1", "UTF-8"},
	} {
		address := &Address{Country: "US", Line1: test.line1, Line2: test.line2}
		err := create(t, shop{}).rejection(Invalid, Update{BillingAddress: &address})
		if err.Pointer != "/billing_address/"+test.field || !strings.Contains(err.Detail, test.detail) {
			t.Errorf("%q and %q: got %s: %s", test.line1, test.line2, err.Pointer, err.Detail)
		}
	}
}

// A retry has the canonical form that earlier releases compute, and normalizing does not change the caller's command.
func TestNormalizedAddressesAreReplayed(t *testing.T) {
	sent := Address{Line1: "a\u2028b", Country: "de"}
	update := Update{ShippingAddress: new(&sent)}
	c := create(t, shop{})
	wantReplayed(t, c.keyed("k", update), false)
	wantReplayed(t, c.keyed("k", update), true)
	const want = "U\x00\x01\x01\x10\x00\x00a\u2028b\x00\x00\x00\x00\x00de\x00\x00\x00u\x00\x00\x00\x00"
	if got := string(update.append(nil)); got != want {
		t.Errorf("the canonical form is %q, want %q", got, want)
	}
}
