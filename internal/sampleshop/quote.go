package sampleshop

import (
	"fmt"
	"slices"
	"strings"

	"cartd/api/client"
	"cartd/api/shop"
)

// The shop's only discount code, and the percentage that it takes off the subtotal.
const (
	discountCode    = "WELCOME10"
	discountPercent = 10
)

// home is the shop's country. A cart without an address is quoted for it, so that a visitor can buy without typing one.
const home = "DE"

// A destination is a country that the shop ships to.
type destination struct {
	shipping   []shop.ShippingOption // the first is the default
	tax        string
	taxPercent int64
	included   bool // whether prices include the tax
}

var (
	domestic = []shop.ShippingOption{{ID: "standard", Label: "Standard", Amount: 490}, {ID: "express", Label: "Express", Amount: 1200}}
	european = []shop.ShippingOption{{ID: "standard", Label: "Standard", Amount: 890}, {ID: "express", Label: "Express", Amount: 1900}}
	overseas = []shop.ShippingOption{{ID: "standard", Label: "Standard", Amount: 1900}}

	destinations = map[string]destination{
		"DE": {domestic, "VAT", 19, true},
		"FR": {european, "VAT", 20, true},
		"NL": {european, "VAT", 21, true},
		"JP": {overseas, "Consumption tax", 10, false},
		"US": {overseas, "Sales tax", 7, false},
	}
)

// quote computes a cart's discount, shipping and tax.
func quote(cart client.Cart) (q shop.QuoteResponse) {
	due := cart.Subtotal.Amount
	for _, code := range cart.DiscountCodes {
		if !strings.EqualFold(code, discountCode) {
			q.Messages = append(q.Messages, shop.Message{
				Code: "discount_code_invalid", Severity: shop.SeverityInfo, DiscountCode: code,
				Detail: fmt.Sprintf("The code %s is not valid. Try %s.", code, discountCode),
			})
		} else if len(q.Adjustments) == 0 { // the cart may hold the code in several spellings
			off := share(due, discountPercent, 100)
			q.Adjustments = append(q.Adjustments, shop.Adjustment{
				Type: shop.Discount, Label: fmt.Sprintf("Welcome, %d%% off", discountPercent), Amount: -off, DiscountCode: code,
			})
			due -= off
		}
	}

	country, option := delivery(cart)
	to, served := destinations[country]
	if !served {
		q.Messages = append(q.Messages, shop.Message{
			Code: "shipping_unavailable", Severity: shop.SeverityError, Detail: "The shop does not ship to this country.",
		})
		return q
	}
	// The chosen option may not exist for this country, because the shopper can change the address afterward.
	// The shop then charges for its default, and cartd adds a warning to the quote.
	shipping := to.shipping[max(0, slices.IndexFunc(to.shipping, func(o shop.ShippingOption) bool { return o.ID == option }))]
	due += shipping.Amount

	base := int64(100)
	if to.included {
		base += to.taxPercent
	}
	q.ShippingOptions = to.shipping
	q.Adjustments = append(q.Adjustments,
		shop.Adjustment{Type: shop.Shipping, Label: shipping.Label + " shipping", Amount: shipping.Amount},
		shop.Adjustment{
			Type:     shop.Tax,
			Label:    fmt.Sprintf("%s %d%%", to.tax, to.taxPercent),
			Amount:   share(due, to.taxPercent, base),
			Included: to.included,
		},
	)
	return q
}

// delivery returns the cart's destination country and its shipping option, which may be empty.
func delivery(cart client.Cart) (country, option string) {
	country = home
	if cart.ShippingAddress != nil {
		country = cart.ShippingAddress.Country
	}
	if cart.ShippingOption != nil {
		option = *cart.ShippingOption
	}
	return country, option
}

// share returns amount × n / d, rounded half up.
func share(amount, n, d int64) int64 { return amount/d*n + (amount%d*n+d/2)/d }
