package rules

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/crdt"
)

var (
	berlin = Address{Name: "Ada", Company: "ACME", Line1: "Weg 1", Line2: "Hof", City: "Berlin", Region: "BE", PostalCode: "10115", Country: "DE", Phone: "+49"}
	paris  = Address{City: "Paris", Country: "FR"}
)

func shipTo(a Address) Update {
	return Update{ShippingAddress: new(&a), BillingAddress: new(&a), ShippingOption: new(&a.City)}
}

// wantDelivery checks the fields that shipTo sets. The zero Address stands for none.
func wantDelivery(t *testing.T, s *State, want Address) {
	t.Helper()
	v := View{state: s}
	shipping, ok := v.ShippingAddress()
	billing, _ := v.BillingAddress()
	if option, _ := v.ShippingOption(); shipping != want || billing != want || option != want.City || ok != (want != Address{}) {
		t.Errorf("got %v, %v and %q, want %v", shipping, billing, option, want)
	}
}

func TestAddressesAreNeverMixed(t *testing.T) {
	c := create(t, shop{Now: ticking()})
	other := clientOf(t, c.shop, c.state)
	c.do(shipTo(berlin))
	wantDelivery(t, c.state, berlin)
	other.do(shipTo(paris))
	wantDelivery(t, crdt.Join(c.state, other.state), paris)
	c.do(Update{ShippingAddress: new(*Address), BillingAddress: new(*Address), ShippingOption: new(new(" "))})
	wantDelivery(t, c.state, Address{})
}

func TestAddressesAreClientData(t *testing.T) {
	guest, customer, clock := beforeLogin(t)
	before := textOf(guest.state)
	guest.do(shipTo(berlin))
	if textOf(guest.state) <= before {
		t.Error("addresses do not count as text")
	}
	customer.do(shipTo(paris), Update{ShippingAddress: new(*Address), BillingAddress: new(*Address), ShippingOption: new(*string)})
	customer.merge(guest)
	wantDelivery(t, customer.state, berlin) // the customer's deletion had not seen it
	guest.do(Reset{})
	wantDelivery(t, guest.state, Address{})

	clock.advance(CustomerTimeToLive + time.Hour)
	wantDelivery(t, customer.editor().Now.Show(customer.state), Address{})
	customer.do(addN("A", 1))
	if bytes.Contains(crdt.AppendState(nil, customer.state), []byte("Berlin")) {
		t.Error("the address outlived the cart's expiry")
	}
}

func TestInvalidAddresses(t *testing.T) {
	if !slices.IsSorted(countries) || len(countries) != 250 {
		t.Errorf("there are %d countries, want 250 in order", len(countries))
	}
	for _, test := range []struct {
		update  Update
		pointer string
	}{
		{Update{ShippingAddress: new(&Address{})}, "/shipping_address/country"},
		{Update{ShippingAddress: new(&Address{Country: "UK"})}, "/shipping_address/country"},
		{Update{BillingAddress: new(&Address{Country: "zz"})}, "/billing_address/country"},
		{Update{BillingAddress: new(&Address{Country: "DE", Name: "a\x00b"})}, "/billing_address/name"},
		{Update{BillingAddress: new(&Address{Country: "DE", PostalCode: strings.Repeat("1", MaxAddressField+1)})}, "/billing_address/postal_code"},
		{Update{ShippingOption: new(new(strings.Repeat("x", MaxShippingOption+1)))}, "/shipping_option"},
	} {
		if got := create(t, shop{}).rejection(Invalid, test.update).Pointer; got != test.pointer {
			t.Errorf("got %s, want %s", got, test.pointer)
		}
	}
}

func TestNewFieldsChangeTheFingerprint(t *testing.T) {
	seen := map[uint32]bool{}
	for _, c := range []Command{
		Update{},
		Update{ShippingAddress: new(&paris)},
		Update{ShippingAddress: new(&berlin)},
		Update{ShippingAddress: new(*Address)},
		Update{BillingAddress: new(&paris)},
		Update{ShippingOption: new(new("x"))},
		addAt("A", 1, 5),
		adjustableAt("A", 1, 5),
	} {
		sum := fingerprint(Step{Command: c})
		if seen[sum] {
			t.Errorf("%+v would be replayed as another command", c)
		}
		seen[sum] = true
	}
}
