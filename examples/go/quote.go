// quote.go

package main

import (
	"context"

	"cartd/api/shop"
)

// quote adds the shipping, which is free from 50 EUR, and gives customers 10% off. Amounts are in cents.
func quote(_ context.Context, r shop.QuoteRequest) (shop.QuoteResponse, error) {
	var q shop.QuoteResponse
	cart := r.Cart
	if cart.CustomerID != nil {
		q.Adjustments = append(q.Adjustments, shop.Adjustment{Type: shop.Discount, Label: "Customer discount", Amount: -cart.Subtotal.Amount / 10})
	}
	if cart.Subtotal.Amount < 5000 {
		q.Adjustments = append(q.Adjustments, shop.Adjustment{Type: shop.Shipping, Label: "Shipping", Amount: 490})
	}

	to := cart.ShippingAddress
	if cart.Email == nil || to == nil || to.Line1 == nil || to.City == nil || to.Country != "DE" {
		missing := shop.Message{Code: "address_missing", Severity: shop.SeverityError, Detail: "Enter your email and address."}
		q.Messages = append(q.Messages, missing)
	}
	return q, nil
}
