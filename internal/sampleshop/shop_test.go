package sampleshop

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

func TestLookup(t *testing.T) {
	request := shop.CatalogRequest{Currency: "EUR", Items: []shop.Item{
		{SKU: "SAMPLE-PLANT"},
		{SKU: "SAMPLE-BACKPACK", Options: map[string]string{"colour": "blue"}},
		{SKU: "SAMPLE-BACKPACK", Options: map[string]string{"colour": "green"}},
		{SKU: "SAMPLE-UNKNOWN"},
		{SKU: "MUG"},
	}}
	for sale, price := range map[bool]int64{true: 2900, false: 3500} {
		want := []shop.Product{
			{SKU: "SAMPLE-PLANT", Title: "Rubber plant", UnitPrice: price},
			{SKU: "SAMPLE-BACKPACK", Title: "Day pack", UnitPrice: 7900, MaxQuantity: new(int64(3))},
		}
		if got := lookup(request, sale, InitialLimit).Items; !reflect.DeepEqual(got, want) {
			t.Errorf("sale %t: got %+v, want %+v", sale, got, want)
		}
	}
	request.Currency = "USD"
	if got := lookup(request, true, InitialLimit).Items; len(got) > 0 {
		t.Errorf("in USD: got %+v, want nothing", got)
	}
}

// TestOnlyOneProductIsLimited protects programs that buy the other products with --dev, any number of times.
func TestOnlyOneProductIsLimited(t *testing.T) {
	request := shop.CatalogRequest{Currency: "EUR"}
	for name := range products {
		request.Items = append(request.Items, shop.Item{SKU: Prefix + name})
	}
	limits := make(map[string]int64)
	for _, p := range lookup(request, true, 7).Items {
		if p.SalesLimit != nil {
			limits[p.SKU] = *p.SalesLimit
		}
	}
	if want := map[string]int64{"SAMPLE-PRINT": 7}; !maps.Equal(limits, want) {
		t.Errorf("got the limits %v, want %v", limits, want)
	}
}

func TestQuote(t *testing.T) {
	for _, test := range []struct {
		country, option string
		codes           []string
		want            string
	}{
		{"", "", nil, "Standard shipping 490, VAT 19% (1387)"},
		{"DE", "express", []string{"WELCOME10", "welcome10"}, "Welcome, 10% off -820, Express shipping 1200, VAT 19% (1370)"},
		{"FR", "", []string{"WINTER"}, "Standard shipping 890, VAT 20% (1515), info discount_code_invalid"},
		{"US", "express", nil, "Standard shipping 1900, Sales tax 7% 707"},
		{"AQ", "", nil, "error shipping_unavailable"},
	} {
		cart := client.Cart{Subtotal: client.Money{Amount: 8200, Currency: "EUR"}, DiscountCodes: test.codes}
		if test.country != "" {
			cart.ShippingAddress, cart.ShippingOption = &client.Address{Country: test.country}, &test.option
		}
		q := quote(cart)
		var got []string
		for _, a := range q.Adjustments {
			format := "%s %d"
			if a.Included {
				format = "%s (%d)"
			}
			got = append(got, fmt.Sprintf(format, a.Label, a.Amount))
		}
		for _, m := range q.Messages {
			got = append(got, fmt.Sprint(m.Severity, " ", m.Code))
		}
		if got := strings.Join(got, ", "); got != test.want {
			t.Errorf("%q %q %q: got %q, want %q", test.country, test.option, test.codes, got, test.want)
		}
	}
}

// TestPagesOfferTheSameProducts checks that the pages' tiles show the prices and stock that the shop reports.
func TestPagesOfferTheSameProducts(t *testing.T) {
	source, err := os.ReadFile("../../web/static/lib/catalog.js")
	if err != nil {
		t.Fatal(err)
	}
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // an absent field is 0
		return n
	}
	offered := make(map[string]product)
	entry := regexp.MustCompile(`sku: '(\w+)', title: '([^']+)', price: (\d+)(?:, regular: (\d+))?(?:, stock: (\d+))?`)
	for _, m := range entry.FindAllStringSubmatch(string(source), -1) {
		p := product{title: m[2], price: number(m[3]), stock: number(m[5])}
		if m[4] != "" {
			p.price, p.salePrice = number(m[4]), p.price
		}
		offered[m[1]] = p
	}
	if !maps.Equal(offered, products) {
		t.Errorf("the pages offer %v,\nbut the shop sells %v", offered, products)
	}
}
