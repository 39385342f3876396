package guest

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/crdt"
)

// A cart can have thousands of such checkouts, and an export or an erasure holds the facts of all of them.
func TestFactsOfACheckoutTakeLessThanAByteForEachLine(t *testing.T) {
	const lines = 1000
	r := &record{state: new(rules.State)}
	c := new(checkout.Checkout)
	c.Lines = slices.Grow(c.Lines, lines)[:lines]
	for i := range lines {
		key := strconv.Itoa(lines + i)
		r.state.Lines = append(r.state.Lines, &crdt.Line{Key: key})
		c.Lines[i].ID, _ = rules.LineOf(key)
	}

	r.addCheckout(checkout.Ref{}, c)
	kept := r.facts[0].Lines
	if size := cap(kept) * int(reflect.TypeOf(kept).Elem().Size()); size > lines {
		t.Errorf("%d lines take %d bytes", lines, size)
	}
}
