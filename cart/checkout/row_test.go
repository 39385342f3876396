package checkout

import (
	"bytes"
	"encoding/base64"
	"reflect"
	"testing"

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

func FuzzRow(f *testing.F) {
	row := example().Row()
	f.Add(row.Goods, row.Personal)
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
