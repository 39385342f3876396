package main

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// lifetime is how long a cart is kept after its last change.
const lifetime = 30 * 24 * time.Hour

// cart has the subset of cartd's fields that every shop needs.
type cart struct {
	ID            string `json:"id"`
	Currency      string `json:"currency"`
	Lines         []line `json:"line_items"`
	TotalQuantity int64  `json:"total_quantity"`
	Subtotal      money  `json:"subtotal"`
}

// line is a cart line or a request to add to one. An add without a title or price leaves the existing value unchanged.
type line struct {
	SKU       string  `json:"sku"`
	Quantity  int64   `json:"quantity"`
	Title     *string `json:"title"`
	UnitPrice *money  `json:"unit_price"`
}

type money struct {
	Amount   int64  `json:"amount"`
	Currency string `json:"currency"`
}

func (l line) invalid() bool { return l.SKU == "" || l.Quantity < 1 }

// render returns the cart as JSON, with its totals and with its lines sorted by SKU.
func (c cart) render() ([]byte, error) {
	slices.SortFunc(c.Lines, func(a, b line) int { return strings.Compare(a.SKU, b.SKU) })
	c.Subtotal.Currency = c.Currency
	for _, l := range c.Lines {
		c.TotalQuantity += l.Quantity
		if l.UnitPrice != nil {
			l.UnitPrice.Currency = c.Currency
			c.Subtotal.Amount += l.Quantity * l.UnitPrice.Amount
		}
	}
	return json.Marshal(c)
}
