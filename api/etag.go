package api

import (
	"cartd/cart"
	"cartd/cart/rules"
)

// variantOf returns the data other than the cart's version that affects the response body, or nil if there is none.
//
// For a customer cart that has not been saved yet, this is the cart ID. All such carts share one version and one URL,
// so a browser would otherwise show one customer the cached cart of the previous customer.
func variantOf(service *cart.Service, v *rules.View) []string {
	if len(v.State().VV) == 0 {
		return []string{v.ID.String()}
	}
	return customLimitWarnings(service, v)
}

// customLimitWarnings returns a cart's warnings as its ETag variant, if this node's limits may produce other warnings
// than the default limits. Otherwise it returns nil, so that the cart has the same tag on every node.
func customLimitWarnings(service *cart.Service, v *rules.View) []string {
	limits, usual := service.Limits(), rules.DefaultLimits
	if limits == usual {
		return nil
	}
	differs := func(n, limit, usual int64) bool { return limit != usual && n > min(limit, usual) }
	own := differs(int64(v.LineCount), int64(limits.Lines), int64(usual.Lines)) || differs(v.MaxQuantity, limits.Quantity, usual.Quantity)
	if !own {
		return nil
	}
	return append([]string{}, v.Warnings...) // non-nil even if empty: having no warnings is a variant too
}
