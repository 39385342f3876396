package checkout_test

import (
	"fmt"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
)

func (r *region) mergeCustomer(from, into owner) {
	must(r.carts.MergeCustomer(r.ctx, from.access.Customer, into.access.Customer, store.Default))
}

// settle lets the regions exchange their carts and carry over late writes.
func (w *world) settle() {
	for range 5 {
		w.exchange()
		w.sleep(3 * time.Second)
	}
}

func TestCustomerMergeCarriesOverLateWritesAndSellsOnce(t *testing.T) {
	w := newShop(t)
	former, ada := w.eu.do(customer("former"), add("A", 1)), w.eu.do(customer("ada"), add("B", 1))
	w.settle()
	w.eu.mergeCustomer(former, ada)
	inUS, inEU := w.us.open(former), w.eu.open(ada)
	w.us.do(former, add("C", 1))
	must(w.us.complete(inUS))
	equal(t, "selling the merged unit again", reason(w.eu.complete(inEU)), checkout.Conflict)
	w.settle()
	for _, r := range []*region{w.eu, w.us} {
		r.shows(ada, "B=1 C=1")
		equal(t, "the former cart", reason(r.carts.Read(r.ctx, former.cart, former.access, nil)), rules.Merged)
	}

	must(w.eu.eraseAda())
	equal(t, "the former cart is erased with the customer", w.eu.database[former.cart].Erased, true)
}

func TestConcurrentCustomerMergesInACycle(t *testing.T) {
	for size := 2; size <= 4; size++ {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			w := newShop(t)
			var ring []owner
			for i := range size {
				ring = append(ring, w.eu.do(customer(fmt.Sprint("customer-", i)), add("A", 1)))
			}
			w.settle()
			for i := range size - 1 {
				w.eu.mergeCustomer(ring[i], ring[i+1])
			}
			w.us.mergeCustomer(ring[size-1], ring[0])
			w.settle()
			before := rules.Version(w.eu.database[ring[0].cart])
			w.settle()
			equal(t, "the version after the repairs", rules.Version(w.eu.database[ring[0].cart]), before)
			for _, r := range []*region{w.eu, w.us} {
				open := 0
				for _, h := range ring {
					if reason(r.carts.Read(r.ctx, h.cart, h.access, nil)) == "" {
						open++
						r.shows(h, fmt.Sprint("A=", size))
					}
				}
				equal(t, "carts in use", open, 1)
			}
		})
	}
}
