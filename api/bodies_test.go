package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
)

func (a response) pointers() (list []string) {
	for _, e := range a.problem().Errors {
		list = append(list, e.Pointer)
	}
	slices.Sort(list)
	return list
}

func TestAllFieldErrorsAreReported(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	add, batch := c.path+"/line-items", c.path+"/operations"
	name := strings.Repeat("n", 256)
	for _, test := range [][4]string{
		{"POST", add, `{"sku":"A","quantity":0,"image_url":"x"}`, "/image_url /quantity"},
		{"POST", add, `{"quantity":[1,{"a":"]"}],"title":true,"image_url":"x","options":{" ":"","b":2}}`, "/image_url /options/  /options/b /quantity /sku /title"},
		{"POST", add, `{"sku":7,"unit_price":{"amount":1e99,"currency":"XYZ"}}`, "/sku /unit_price/amount /unit_price/currency"},
		{"POST", add, `{"sku":"A","quantity":99999999999999999999,"unit_price":3}`, "/quantity /unit_price"},
		{"POST", add, `{"sku":"A","metadata":{"` + name + `":1},"options":{"` + strings.Repeat(name, 9) + `":""}}`, "/metadata/" + name + " /options"},
		{"PATCH", c.path, `{"note":1,"email":"x","metadata":{"a":{}}}`, "/email /metadata/a /note"},
		{"PATCH", add + "/" + c.LineItems[0].ID, `{"quantity_delta":10000,"metadata":{"":"x"}}`, "/metadata/ /quantity_delta"},
		{"POST", "/v1/carts", `{"currency":"eur","line_items":[1,{"sku":"A"},{"sku":"B","quantity":0}]}`, "/currency /line_items/0 /line_items/2/quantity"},
		{"POST", batch, `{"operations":[null,{"type":"put","quantity":-1},{"type":"set"}]}`, "/operations/0 /operations/1/quantity /operations/1/type /operations/2 /operations/2/quantity"},
	} {
		a := s.do(test[0], test[1], test[2]).want(http.StatusUnprocessableEntity)
		if got := strings.Join(a.pointers(), " "); got != test[3] {
			t.Errorf("%s:\n got %s\nwant %s", test[2], got, test[3])
		}
	}
	for _, two := range []string{`{},{},`, `{},{"type":"add","sku":" "},`, `{"type":"add","sku":" ","quantity":0},`} {
		a := s.do("POST", batch, `{"operations":[`+strings.Repeat(two, 15)+`{"type":"clear"}]}`)
		if n := len(slices.Compact(a.pointers())); n != rules.MaxFaults {
			t.Errorf("%d of 30 errors were reported, want rules.MaxFaults: %s", n, a.body)
		}
	}
}

// A null field is the same as an omitted field. A shopper, who may not set prices, can therefore send back an unpriced
// line as it was returned.
func TestNullEqualsOmitted(t *testing.T) {
	s := open(t)
	want := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`).LineItems
	for _, line := range []string{
		`"sku":"A","title":null,"image_url":null,"unit_price":null,"options":null,"metadata":null,"quantity":null`,
		`"sku":"A","options":{"size":null},"metadata":{"gift":null}`,
	} {
		got := [][]client.LineItem{s.create(`{"currency":"EUR","line_items":[{` + line + `}]}`).LineItems}
		for path, body := range map[string]string{
			"/line-items": `{` + line + `}`,
			"/operations": `{"operations":[{"type":"add","operation_id":null,"line_item_id":null,` + line + `}]}`,
		} {
			c := s.create(`{"currency":"EUR","line_items":null}`)
			s.do("POST", c.path+path, body, "Cart-Token", c.token).want(http.StatusOK)
			got = append(got, s.do("GET", c.path, "", "Cart-Token", c.token).cart().LineItems)
		}
		if !reflect.DeepEqual(got, [][]client.LineItem{want, want, want}) {
			t.Errorf("%s: %+v", line, got)
		}
	}
	s.do("POST", "/v1/carts", `{"currency":"EUR","colour":null}`).want(http.StatusBadRequest)
}

// Generated clients may send null for the quantities that their caller did not set.
func TestLinePatchWithNullQuantities(t *testing.T) {
	s := open(t, dev)
	patch := func(body string) response {
		c := s.create(`{"currency":"EUR","line_items":[{"sku":"A","quantity":2}]}`)
		return s.do("PATCH", c.path+"/line-items/"+c.LineItems[0].ID, body)
	}

	for body, want := range map[string]int64{
		`{"quantity":5,"quantity_delta":null}`:                              5,
		`{"quantity":0,"quantity_delta":null}`:                              0,
		`{"quantity":null,"quantity_delta":-1}`:                             1,
		`{"quantity":null,"quantity_delta":null,"metadata":{"gift":"yes"}}`: 2,
		`{"quantity":null,"unit_price":{"amount":1,"currency":"EUR"}}`:      2,
	} {
		if got := patch(body).want(http.StatusOK).cart().TotalQuantity; got != want {
			t.Errorf("%s left %d units, want %d", body, got, want)
		}
	}

	for body, want := range map[string][]string{
		`{"quantity":null}`:                       {"/quantity"},
		`{"quantity_delta":null}`:                 {"/quantity_delta"},
		`{"quantity":-1,"quantity_delta":null}`:   {"/quantity"},
		`{"quantity":0,"quantity_delta":0}`:       {""},
		`{"quantity":null,"quantity_delta":null}`: {"/quantity", "/quantity_delta"},
	} {
		if got := patch(body).want(http.StatusUnprocessableEntity).pointers(); !slices.Equal(got, want) {
			t.Errorf("%s has errors at %q, want %q", body, got, want)
		}
	}
}

func TestTextRoundTrips(t *testing.T) {
	s := open(t, dev)
	for _, r := range "\n\r\t\u0085\u200e\u200f\u061c\u202a\u202e\u2066\u2069" {
		text := "a" + string(r) + "b"
		quoted, _ := json.Marshal(text)
		with := strings.NewReplacer("…", string(quoted)).Replace
		c := s.create(with(`{"currency":"EUR","line_items":[{"sku":"A","options":{"o":…},"metadata":{"m":…}}]}`))
		got := s.do("PATCH", c.path, with(`{"note":…}`)).want(http.StatusOK).cart()
		if line := got.LineItems[0]; *got.Note != text || line.Options["o"] != text || line.Metadata["m"] != text {
			t.Errorf("%U: %+v", r, got)
		}
		a := s.do("POST", c.path+"/line-items", with(`{"sku":…}`)).want(http.StatusUnprocessableEntity)
		if !strings.Contains(a.problem().Detail, fmt.Sprintf("%U", r)) {
			t.Errorf("the error does not name %U: %s", r, a.body)
		}
	}
}

func TestPatchDeletesAnyNumberOfNames(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR"}`)
	s.do("PATCH", c.path, `{"metadata":{"k2999":"v"}}`).want(http.StatusOK)
	a := s.do("PATCH", c.path, `{"metadata":{`+strings.ReplaceAll(members(3000), `"v"`, "null")+`}}`).want(http.StatusOK)
	if left := a.cart().Metadata; len(left) > 0 {
		t.Error(left)
	}
}

func limitedTo(lines int, quantity int64) func(*Options, *cart.Options) {
	return func(_ *Options, o *cart.Options) { o.Limits = rules.Limits{Lines: lines, Quantity: quantity} }
}

func TestDeltaUsesConfiguredLimit(t *testing.T) {
	s := open(t, dev, limitedTo(10, 50_000))
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"FLOUR"}]}`)
	line := c.path + "/line-items/" + c.LineItems[0].ID
	s.do("PATCH", line, `{"quantity_delta":49999}`).want(http.StatusOK)
	s.do("PATCH", line, `{"quantity_delta":1}`).wantProblem(http.StatusUnprocessableEntity, "quantity-limit", "/quantity_delta")
	s.do("PATCH", line, `{"quantity_delta":-50001}`).wantProblem(http.StatusUnprocessableEntity, "validation-failed", "/quantity_delta")
}

func TestOperationIDInAnyCase(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR"}`)
	const upper = "0B6F8A52-6F5C-4F0E-9D7A-9F0F3A1C2B3D"
	for _, id := range []string{upper, strings.ToLower(upper)} {
		var got client.OperationResults
		s.do("POST", c.path+"/operations", `{"operations":[{"type":"add","sku":"A","operation_id":"`+id+`"}]}`).want(http.StatusOK).decode(&got)
		if back := *got.Results[0].OperationID; back != id || got.Cart.TotalQuantity != 1 {
			t.Errorf("operation ID %s was returned as %s with %d units, want the same ID and 1 unit", id, back, got.Cart.TotalQuantity)
		}
	}
	s.do("POST", c.path+"/operations", `{"operations":[{"type":"clear"},{"type":"add","sku":"B","operation_id":"`+upper+`"}]}`).
		wantProblem(http.StatusUnprocessableEntity, "idempotency-key-reused", "/operations/1")
}
