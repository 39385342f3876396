package privacy

import (
	"testing"
	"time"

	"cartd/cart/rules"
)

// BenchmarkErasable asks about each guest cart of a customer with many orders, as an erasure does.
func BenchmarkErasable(b *testing.B) {
	a := &Account{Customer: "ada"}
	for range 5000 {
		a.Checkouts = append(a.Checkouts, Checkout{ID: rules.NewID(), Cart: rules.NewID(), Customer: "ada", CreatedAt: time.Now()})
	}
	for b.Loop() {
		h := NewCustomerHistory("ada", rules.Moment{})
		h.Add(a)
		for _, c := range a.Checkouts {
			h.Erasable(c.Cart)
		}
	}
}
