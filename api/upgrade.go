package api

import (
	"bytes"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"cartd/cart/rules"
	"cartd/internal/wire"
)

// addition is an API feature that earlier releases do not support. An older node would either reject a request that
// uses it with a client error, which clients do not retry, or ignore its effects.
type addition struct {
	wire uint64                   // the first wire version that supports the feature
	asks func(*http.Request) bool // reports whether a request uses the feature; may inspect the buffered body
	// localOnly means that only the node that handles the request must support the feature, so the request need not
	// wait until all nodes are upgraded.
	localOnly bool
}

// additions lists the features that were added after version 0.1.0.
var additions = []addition{
	// A client cannot choose the format of its context, and may still hold one from before a node was rolled back.
	{wire: rules.WireCheckpoints, localOnly: true, asks: func(r *http.Request) bool {
		return rules.NamesCheckpoints(r.Header.Get("Cart-Context")) || rules.NamesCheckpoints(r.Header.Get("Last-Event-Id"))
	}},
	{wire: rules.WireSelling, localOnly: true, asks: func(r *http.Request) bool {
		return rules.IsDated(r.Header.Get("Cart-Context")) || rules.IsDated(r.Header.Get("Last-Event-Id"))
	}},
	{wire: rules.WireRules, localOnly: true, asks: needsNewRules},
	{wire: rules.WireCustomers, asks: func(r *http.Request) bool { return isNewRoute(r) || namesCustomer(r) || namesRegions(r) }},
	// Older nodes check no prices, know no totals and ignore payment attempts.
	{wire: rules.WireSelling, localOnly: true, asks: usesLedger},
	{wire: rules.WireSelling, asks: usesSelling},
	// Older nodes leave the checkouts of a purged cart as they are.
	{wire: rules.WireSelling, localOnly: true, asks: mayErasePurgedCart},
	{wire: wire.Orders, asks: namesQuote},
	// Older nodes erase a paid order's address before the shop has it, and keep only the latest payment's reference.
	{wire: wire.Orders, localOnly: true, asks: func(r *http.Request) bool { return usesLedger(r) || erasesCart(r) }},
	{wire: wire.Orders, asks: usesHoldPrice},
	{wire: wire.Orders, asks: usesHolds},
	{wire: wire.Orders, asks: usesSelection},
	{wire: wire.Orders, asks: usesSupportSearch},
	{wire: wire.Orders, localOnly: true, asks: needsLenientAddress},
	{wire: wire.Zones, localOnly: true, asks: namesZones},
}

// isNewRoute reports whether r's route was added in the release that introduced customers and checkouts.
func isNewRoute(r *http.Request) bool {
	switch r.Pattern {
	case myCartRoute, mergeRoute, openRoute, checkoutRoute, completeRoute, cancelRoute:
		return true
	}
	return audienceOf(r).staffOnly()
}

func namesRegions(r *http.Request) bool {
	return !isRead(r) && strings.Contains(r.Header.Get("Cart-Durability"), "regions=")
}

// rejectUntilUpgraded is middleware that responds with 503 upgrade-pending if a request uses a feature that some nodes
// do not support yet.
func (s *Server) rejectUntilUpgraded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.ContainsFunc(additions, func(a addition) bool { return !a.localOnly && a.asks(r) && !s.service.AllKnow(a.wire) }) {
			s.fail(w, r, &problem{
				kind:   upgradePending,
				detail: "this request uses a feature that some nodes do not support yet, so nothing was changed; retry after the upgrade",
			})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// Versioned is an optional interface for the owners that a [Forwarder] provides. It identifies owners that run an
// earlier release.
type Versioned interface {
	// Wire returns the highest wire version that the owner supports.
	Wire() uint64
}

// ownerSupports reports whether owner supports every feature that r uses, so that r can be forwarded to it.
func (s *Server) ownerSupports(owner http.RoundTripper, r *http.Request) bool {
	v, ok := owner.(Versioned)
	writesToRegions := s.durability.Regions() != 0 && !isRead(r)
	if ok && v.Wire() < rules.WireCustomers && writesToRegions {
		return false // the owner cannot honor this node's multi-region default, which also applies during an upgrade
	}
	writesToZones := s.durability.NeedsZones() && !isRead(r)
	if ok && v.Wire() < wire.Zones && writesToZones {
		return false
	}
	if ok && v.Wire() < rules.WireSelling && s.catalogWait(r) > 0 {
		return false // the owner would not ask the shop's catalog
	}
	if ok && v.Wire() < wire.Orders && r.Pattern == quoteRoute {
		return false // the owner would ignore the request's body, and the unit prices of the quote endpoint
	}
	return !ok || !slices.ContainsFunc(additions, func(a addition) bool { return v.Wire() < a.wire && a.asks(r) })
}

// usesHoldPrice reports whether r has the field hold_price.
func usesHoldPrice(r *http.Request) bool {
	switch r.Pattern {
	case lineItemRoute, lineItemsRoute:
		return hasField(r, "", "hold_price")
	case cartsRoute:
		return hasField(r, "line_items", "hold_price")
	case operationsRoute:
		return hasField(r, "operations", "hold_price")
	}
	return false
}

// needsLenientAddress reports whether r has an address, which an older node may reject or store without normalizing it.
// A false positive is harmless: the request is then handled by a node that does not own the cart.
func needsLenientAddress(r *http.Request) bool {
	return r.Pattern == cartRoute && r.Method == http.MethodPatch && hasField(r, "", "shipping_address", "billing_address")
}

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

// usesHolds reports whether r reads holds, or opens a checkout with its own. Package checkout checks for other holds.
func usesHolds(r *http.Request) bool {
	opensWithHolds := r.Pattern == openRoute && hasField(r, "", "holds")
	return opensWithHolds || r.Pattern == holdsRoute
}

// usesSelection reports whether r limits a quote or a checkout to some lines.
func usesSelection(r *http.Request) bool {
	takesSelection := r.Pattern == quoteRoute || r.Pattern == openRoute
	return takesSelection && hasField(r, "", "line_item_ids")
}

// usesSupportSearch reports whether r finds carts or a guest by email, or checkouts by the state of their payment.
func usesSupportSearch(r *http.Request) bool {
	switch r.Pattern {
	case cartsRoute:
		return isRead(r) && r.URL.Query().Has("email")
	case checkoutsRoute:
		return r.URL.Query().Has("payment_state")
	}
	return r.Pattern == guestsRoute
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
