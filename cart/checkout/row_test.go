package checkout

import (
	"bytes"
	"encoding/base64"
	"math"
	"reflect"
	"slices"
	"testing"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/crdt"
)

func example() *Checkout {
	private := []rules.Pair{{Name: "for", Value: "ada"}}
	return &Checkout{
		Offer: rules.Offer{
			Currency: "EUR", Codes: []string{"SPRING"}, TotalQuantity: 3, Subtotal: 5000,
			Note: new("ada"), Email: new("ada@example.com"), Metadata: private,
			Lines: []rules.OfferLine{{SKU: "GIFT", Quantity: 1, Title: new(""), UnitPrice: new(int64(0))}, {
				ID: rules.LineID{1}, SKU: "TEE", Options: []rules.Pair{{Name: "size", Value: "M"}}, Title: new("Tee"), ImageURL: new("/t"),
				Quantity: 2, UnitPrice: new(int64(2500)), Subtotal: new(int64(5000)), Metadata: private,
			}},
		},
		claim: rules.Claim{Keys: []Key{{2}}, Dots: crdt.Dots{{Replica: 1<<63 + 3, Seq: 4}}, Terms: crdt.Dots{{Replica: 7, Seq: 8}}},
		turns: []Turn{{Cart: rules.ID{5}, Number: 6}},
	}
}

// Ledgers keep rows for a year, so this encoding must stay readable.
func TestRowFormat(t *testing.T) {
	const want = "AZOYo0VVUpKZxBAAAAAAAAAAAAAAAAAAAAAApEdJRlTAoMABAMDAmcQQAQAAAAAAAAAAAAAAAAAAAKNURUWRkqRzaXploU2jVGVl" +
		"oi90As0JxM0TiMCRplNQUklORwPNE4jAwMCTkcQQAgAAAAAAAAAAAAAAAAAAAJGSz4AAAAAAAAADBJGSBwiRksQQBQAAAAAAAAAA" +
		"AAAAAAAAAAYBlKNhZGGvYWRhQGV4YW1wbGUuY29tkZKjZm9yo2FkYZLAkZKjZm9yo2FkYQ=="
	row := example().Row()
	if got := base64.StdEncoding.EncodeToString(append(row.Goods, row.Personal...)); got != want {
		t.Errorf("the format has changed: %s", got)
	}
	if c, err := row.Checkout(); err != nil || !reflect.DeepEqual(c, example()) {
		t.Errorf("read back: %+v, %v", c, err)
	}
	if bytes.Contains(row.Goods, []byte("ada")) {
		t.Error("the goods contain personal data")
	}
	row.Goods[0]++
	if _, err := row.Checkout(); err == nil {
		t.Error("a row in a newer format was decoded without an error")
	}
}

func extendedExample() *Checkout {
	c := example()
	c.Adjustments = []quote.Adjustment{
		{Type: quote.Discount, Label: "Spring", Amount: -500, DiscountCode: "SPRING", Line: rules.LineID{1}},
		{Type: quote.Tax, Label: "VAT", Amount: 718, Included: true},
	}
	c.ShippingOption, c.PrivateMetadata = new("post"), []rules.Pair{{Name: "tax", Value: "ada-1"}}
	c.BillingAddress = &rules.Address{Country: "GB"}
	c.ShippingAddress = &rules.Address{Name: "ada", Company: "c", Line1: "1", Line2: "2", City: "L", Region: "r", PostalCode: "p", Country: "GB", Phone: "0"}
	return c
}

func TestRowExtensions(t *testing.T) {
	const want = "gqthZGp1c3RtZW50c5KFpHR5cGWoZGlzY291bnSlbGFiZWymU3ByaW5npmFtb3VudNH+DKRjb2RlplNQUklOR6RsaW5lxBABAAAA" +
		"AAAAAAAAAAAAAAAAhaR0eXBlo3RheKVsYWJlbKNWQVSmYW1vdW50zQLOqGluY2x1ZGVkw6RsaW5lxBAAAAAAAAAAAAAAAAAAAAAA" +
		"r3NoaXBwaW5nX29wdGlvbqRwb3N0g7BzaGlwcGluZ19hZGRyZXNziaRuYW1lo2FkYadjb21wYW55oWOlbGluZTGhMaVsaW5lMqEy" +
		"pGNpdHmhTKZyZWdpb26hcqtwb3N0YWxfY29kZaFwp2NvdW50cnmiR0KlcGhvbmWhMK9iaWxsaW5nX2FkZHJlc3OBp2NvdW50cnmi" +
		"R0KwcHJpdmF0ZV9tZXRhZGF0YZGCpG5hbWWjdGF4pXZhbHVlpWFkYS0x"
	plain, row := example().Row(), extendedExample().Row()
	goodsTail, okGoods := bytes.CutPrefix(row.Goods, plain.Goods)
	personalTail, okPersonal := bytes.CutPrefix(row.Personal, plain.Personal)
	if got := base64.StdEncoding.EncodeToString(slices.Concat(goodsTail, personalTail)); got != want || !okGoods || !okPersonal {
		t.Errorf("the format has changed: %s", got)
	}
	if c, err := row.Checkout(); err != nil || !reflect.DeepEqual(c, extendedExample()) {
		t.Errorf("read back: %+v, %v", c, err)
	}
	if bytes.Contains(row.Goods, []byte("ada")) || bytes.Contains(row.Goods, []byte("GB")) {
		t.Error("the goods contain personal data")
	}
	row.Personal = nil // all that any release does to erase a sale
	c, err := row.Checkout()
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Adjustments) != 2 || c.ShippingAddress != nil || c.BillingAddress != nil || c.PrivateMetadata != nil {
		t.Errorf("after an erasure: %+v", c)
	}
	row.Goods = row.Goods[:len(row.Goods)-1]
	if _, err := row.Checkout(); err == nil {
		t.Error("a truncated extension was decoded without an error")
	}
}

func TestRowWithHolds(t *testing.T) {
	const want = "gaVob2xkc5GFpGhhc2jEEMXd3fsLSeh+IvUP/R6GEIqocXVhbnRpdHkCpWxpbWl0A6RsaW5lxBABAAAAAAAAAAAAAAAAAAAApGNv" +
		"ZGWmU1BSSU5Hgalob2xkX2tleXORqGNvZGU6YWRh"
	c := example()
	c.Holds = hold.Merge([]hold.Hold{{Key: "code:ada", Quantity: 2, Limit: 3, Line: rules.LineID{1}, DiscountCode: "SPRING"}})
	plain, row := example().Row(), c.Row()
	if got := base64.StdEncoding.EncodeToString(slices.Concat(row.Goods[len(plain.Goods):], row.Personal[len(plain.Personal):])); got != want {
		t.Errorf("the format or the hash of keys has changed: %s", got)
	}
	if got, err := row.Checkout(); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("read back: %+v, %v", got, err)
	}
	if bytes.Contains(row.Goods, []byte("ada")) {
		t.Error("the goods contain a key")
	}
}

func TestRowWithSelectionAndInvoiceData(t *testing.T) {
	c := extendedExample()
	c.Selected = true
	c.claim.Lines = []rules.LineID{{}, {1}}
	c.Adjustments[1].Metadata = &[]rules.Pair{{Name: "rate", Value: "19"}}
	c.BillingAddress.TaxID = "GB1"
	row := c.Row()
	if got, err := row.Checkout(); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("read back: %+v, %v", got, err)
	}
	for want, encoded := range map[string][]byte{
		string(example().Row().Goods): row.Goods,
		"\xa8selected\xc3":            row.Goods,
		"\xa6tax_id\xa3GB1":           row.Personal,

		"\xa8metadata\x91\x82\xa4name\xa4rate\xa5value\xa219": row.Goods,
	} {
		if !bytes.Contains(encoded, []byte(want)) {
			t.Errorf("the format has changed: %q lacks %q", encoded, want)
		}
	}
}

func TestTotal(t *testing.T) {
	for name, tc := range map[string]struct {
		gift *int64 // the subtotal of the first line
		want int64
	}{
		"priced":                     {new(int64(0)), 4500},
		"a line without a subtotal":  {nil, 0},
		"a line that would overflow": {new(int64(math.MaxInt64)), 0},
	} {
		c := extendedExample()
		c.Lines[0].Subtotal = tc.gift
		if total, ok := c.Total(); total != tc.want || ok != (tc.want != 0) {
			t.Errorf("%s: got %d, %v, want %d", name, total, ok, tc.want)
		}
	}
}

func TestDigest(t *testing.T) {
	c := example()
	if want := hashOf(c.Cart, &c.Offer, c.claim.Keys, c.claim.Terms, c.turns); c.digest() != want {
		t.Error("a checkout without extensions does not have the digest that older releases compute")
	}
	for name, tc := range map[string]struct {
		change func(*Checkout)
		same   bool
	}{
		"private metadata":  {func(c *Checkout) { c.PrivateMetadata = []rules.Pair{{Name: "a", Value: "b"}} }, true},
		"empty adjustments": {func(c *Checkout) { c.Adjustments = []quote.Adjustment{} }, true},
		"an adjustment":     {func(c *Checkout) { c.Adjustments = []quote.Adjustment{{Type: quote.Tax}} }, false},
		"shipping address":  {func(c *Checkout) { c.ShippingAddress = &rules.Address{Country: "GB"} }, false},
		"billing address":   {func(c *Checkout) { c.BillingAddress = &rules.Address{Country: "GB"} }, false},
		"shipping option":   {func(c *Checkout) { c.ShippingOption = new("post") }, false},
	} {
		changed := example()
		tc.change(changed)
		if (changed.digest() == c.digest()) != tc.same {
			t.Errorf("%s: the digest is the same: %v, want %v", name, !tc.same, tc.same)
		}
	}
}

func FuzzRow(f *testing.F) {
	row, extended := example().Row(), extendedExample().Row()
	f.Add(row.Goods, row.Personal)
	f.Add(extended.Goods, extended.Personal)
	f.Add(extended.Goods, []byte(nil)) // erased
	f.Add(row.Goods, []byte{rowFormat, 0x94, 0xc0, 0xc0, 0xdd, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, goods, personal []byte) {
		c, err := Row{Goods: goods, Personal: personal}.Checkout()
		if err != nil {
			return
		}
		if again, err := c.Row().Checkout(); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%+v is read back as %+v, %v", c, again, err)
		}
	})
}
