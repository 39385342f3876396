package mutation

import (
	"slices"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/overlay"
)

// guestFaults are like checkoutFaults, for the histories of guests in test/owners.
var guestFaults = []fault{
	{
		"an order without an email that counts as hers", "cart/privacy/guest.go", "wentToCustomer := ",
		`if c.Email == "" && !c.Erased && !r.merged() { return Own }`, "revealed",
	},
	{"a tombstone for a shared cart", "cart/privacy/guest.go", "share.Exclusive = !protected && (hers", "protected = false", "destroyed"},
	{"removed lines that keep their options", "cart/rules/erase.go", "isEmptied := ", "part = new(State)", "remains"},
}

// customerFaults are like checkoutFaults, for the histories of customers in test/owners.
var customerFaults = []fault{
	{"an id that never counts as reused", "cart/privacy/customer.go", "exits := h.from[a.Customer]", "return false", "revealed"},
}

func plantOwnerFaults(t *testing.T) *overlay.Overlay {
	return plantFaults(t, slices.Concat(guestFaults, customerFaults))
}

// TestOwnerFaultsFitTheSources fails without building anything if the code that a fault is planted in has changed.
func TestOwnerFaultsFitTheSources(t *testing.T) { plantOwnerFaults(t) }

func TestPlantedOwnerFaults(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	binary := plantOwnerFaults(t).BuildTest("test/owners", "e2e")
	expectFoundByModel(t, binary, "TestGuestHistories/SQLite", guestFaults)
	expectFoundByModel(t, binary, "TestCustomerHistories/SQLite", customerFaults)
}
