package api

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
)

// usesSelling reports whether r uses a route, field, filter or scheme that was added with quotes and payments.
func usesSelling(r *http.Request) bool {
	if usesShopperScheme(r) {
		return true
	}
	switch r.Pattern {
	case quoteRoute, tokensRoute, paymentsRoute, paymentRoute, failRoute, eraseRoute, linkRoute:
		return true
	case customerRoute:
		return r.URL.Query().Has(eraseOptions)
	case checkoutsRoute:
		return slices.ContainsFunc(sellingFilters, r.URL.Query().Has)
	case cartRoute:
		return r.Method == http.MethodPatch && hasField(r, "", "shipping_address", "billing_address", "shipping_option")
	case lineItemRoute:
		return hasField(r, "", "unit_price", "adjustable")
	case lineItemsRoute:
		return hasField(r, "", "adjustable")
	case cartsRoute:
		return hasField(r, "line_items", "adjustable")
	case operationsRoute:
		return hasField(r, "operations", "adjustable")
	case openRoute:
		return hasField(r, "", openingFields...)
	case completeRoute:
		return hasField(r, "", "attempt")
	}
	return false
}

// namesQuote reports whether r opens a checkout with a quote_id.
func namesQuote(r *http.Request) bool {
	return r.Pattern == openRoute && hasField(r, "", "quote_id")
}

// hasField reports whether r's body is an object with one of the named fields. If list is not empty, it inspects the
// elements of that field instead.
func hasField(r *http.Request, list string, names ...string) bool {
	a, ok := r.Body.(*bufferedBody)
	if !ok || !mayHaveField(a.Bytes(), names) {
		return false
	}
	type object = map[string]json.RawMessage
	objects := make([]object, 1)
	err := json.Unmarshal(bytes.TrimPrefix(a.Bytes(), []byte("\ufeff")), &objects[0])
	if elements := objects[0][list]; err == nil && list != "" {
		objects = nil
		err = json.Unmarshal(elements, &objects)
	}
	if err != nil {
		return false // all releases reject such a body
	}
	for _, o := range objects {
		for name := range o {
			if slices.Contains(names, name) {
				return true
			}
		}
	}
	return false
}

// mayHaveField rules out almost all bodies without parsing them, so that plain writes do not pay for hasField. A name
// can be present only as a quoted word, or with a lowercase letter or underscore escaped.
func mayHaveField(body []byte, names []string) bool {
	for _, name := range names {
		if bytes.Contains(body, []byte(`"`+name+`"`)) {
			return true
		}
	}
	if bytes.IndexByte(body, '\\') < 0 {
		return false
	}
	return bytes.Contains(body, []byte(`\u005`)) || bytes.Contains(body, []byte(`\u006`)) || bytes.Contains(body, []byte(`\u007`))
}
