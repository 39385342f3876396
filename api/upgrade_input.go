package api

import "net/http"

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
