package api

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"cartd/cart/rules"
)

// Limits of version 0.1.0.
const (
	firstMaxQuantity    = 9999
	firstMaxOptionValue = 128
	firstMaxMembers     = 80 // keys in a metadata patch
)

// needsNewRules reports whether a 0.1.0 node might reject r's values or store them without normalizing
// them. A false positive is harmless: the request is then handled by a node that does not own the cart.
func needsNewRules(r *http.Request) bool {
	if _, code, ok := strings.Cut(r.URL.Path, "/discount-codes/"); ok {
		return code != rules.CanonicalSKU(code)
	}
	a, ok := r.Body.(*bufferedBody)
	if !ok {
		return false
	}
	var body any
	if json.Unmarshal([]byte(strings.TrimPrefix(a.String(), "\ufeff")), &body) != nil {
		return false // all releases reject malformed JSON
	}
	return isNewValue(r.Method, "", body)
}

// isNewValue applies the test of needsNewRules to the decoded JSON value of the named field, recursively.
func isNewValue(method, field string, value any) bool {
	switch v := value.(type) {
	case nil:
		return method == http.MethodPost
	case float64:
		return field != "amount" && math.Abs(v) > firstMaxQuantity
	case string:
		return isNewText(field, v)
	case []any:
		return slices.ContainsFunc(v, func(element any) bool { return isNewValue(method, field, element) })
	case map[string]any:
		for name, member := range v {
			if field == "options" || field == "metadata" {
				name = field
			}
			if isNewValue(method, name, member) {
				return true
			}
		}
		described := v["unit_price"] != nil || v["title"] != nil || v["image_url"] != nil || v["metadata"] != nil
		describedRemoval := described && v["type"] == "set" && v["quantity"] == 0.0
		return len(v) > firstMaxMembers || describedRemoval
	}
	return false
}

func isNewText(field, text string) bool {
	switch {
	case field == "sku", field == "email":
		return text == "" || text != rules.CanonicalSKU(text)
	case field == "options" && len(text) > firstMaxOptionValue:
		return true
	}
	return strings.ContainsFunc(text, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control) })
}
