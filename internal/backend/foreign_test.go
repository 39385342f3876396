package backend

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

func treatment(err, warning *Error) string {
	switch {
	case err != nil:
		return "rejected"
	case warning != nil:
		return "ignored"
	}
	return "read"
}

func TestForeignQuoteFields(t *testing.T) {
	v := mugCart(t)
	for want, fields := range map[string][]string{
		"ignored": {
			`"holds":["fraud_review"]`, `"holds":["limit"]`, `"holds":0`, `"holds":false`, `"holds":{}`,
			`"holds":[{"sku":"MUG","quantity":2}]`, `"prices":[{"sku":"MUG","unit_price":1400}]`, `"prices":[{"unit_price":1}]`,
			`"prices":[[]]`, `"prices":"[{\"line_item_id\":1}]"`,
		},
		"rejected": {
			`"holds":[{"key":"k","quantity":1}]`, `"holds":[{"key":"k","quantity":1,"limit":"10"}]`,
			`"holds":{"key":"k","quantity":1,"limit":1}`, `"holds":["review",{"key":"k","quantity":1,"limit":1}]`,
			`"holds":"[{\"key\":\"k\"}]"`, `"prices":[{"line_item_id":"LINE","unit_price":"10"}]`,
		},
		"read": {
			`"holds":null`, `"holds":[ ]`, `"holds":[{"Key" : "k","Quantity" : 1,"Limit" : 1}]`,
			`"prices":[{"line_item_ID":"LINE","unit_price":1}]`,
		},
	} {
		for _, field := range fields {
			body := `{"adjustments":[],` + strings.ReplaceAll(field, "LINE", v.Lines[0].ID.String()) + `}`
			var warning *Error
			_, err := decodeQuote([]byte(body), quote.Checkout, v, func(e *Error) { warning = e })
			if got := treatment(err, warning); got != want {
				t.Errorf("%s is %s, want %s", field, got, want)
			}
		}
	}
	if _, err := decodeQuote([]byte(`{"holds":0}`), quote.Checkout, v, ignoreWarning); err == nil {
		t.Error("a response with only the shop's own data is accepted")
	}
}

func TestForeignSalesLimit(t *testing.T) {
	for want, values := range map[string][]string{
		"ignored":  {`"2 per household"`, `"none"`, `""`, `false`, `{"per_order":2}`, `["EU"]`},
		"rejected": {`"10"`, `" 1,000 "`, `"10 pcs"`, `-1`, `2.5`, `1e999`},
		"read":     {`0`, `10`, `null`},
	} {
		for _, value := range values {
			body := `{"items":[{"sku":"MUG","unit_price":1,"sales_limit":` + value + `}]}`
			r, err := decodeLookup([]byte(body), "EUR", []rules.Item{item("MUG")})
			limited := r.results[0].listing.Quantities.SalesLimit != nil
			wantLimited := want == "read" && value != "null"
			if got := treatment(err, r.warning); got != want || limited != wantLimited {
				t.Errorf("%s is %s, want %s; limited = %t", value, got, want, limited)
			}
		}
	}
}

func TestForeignFieldsAreEachLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, respond(fmt.Sprintf(`{"holds":%[1]q,"prices":%[1]q,"adjustments":[{"type":"fee","amount":1,"metadata":%[1]q}],
			"items":[{"sku":"MUG","unit_price":1,"image_url":"mug.png","sales_limit":[%[1]q]}]}`, private)))
		q, c := s.quotes(), s.catalog()
		for range 3 {
			if _, err := q.Quote(t.Context(), quote.Checkout, mugCart(t)); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Fetch(t.Context(), "EUR", []rules.Item{item("MUG")}); err != nil {
				t.Fatal(err)
			}
		}
		for text, want := range map[string]int{"/holds": 1, "/prices": 1, "/metadata": 1, "/sales_limit": 1, "image": 1, private: 0} {
			if got := strings.Count(s.logged(), text); got != want {
				t.Errorf("%q is logged %d times, want %d: %s", text, got, want, s.logged())
			}
		}
	})
}
