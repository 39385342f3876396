package rules

import (
	"crypto/hmac"
	"crypto/sha256"
	"hash"
	"strconv"
	"time"

	"cartd/crdt"
)

// WireCustomers is the version that nodes announce from which on they know customers' carts, merges and checkouts.
const WireCustomers = 3

// MaxCustomer is how many bytes the id of a customer may have.
const MaxCustomer = 255

// CheckCustomer refuses what cannot be the id of a customer.
func CheckCustomer(id string) error {
	if flaw := identifier.violation(id, MaxCustomer); flaw != "" {
		return invalid("", "the customer id %s", flaw)
	}
	return nil
}

// Kind tells whose a cart is.
type Kind uint8

// The kinds of carts. Stores keep these numbers.
const (
	GuestCart    Kind = iota // opens to its token
	CustomerCart             // opens to its customer
	MergedCart               // was a guest's, and went into a customer's
)

// KindOf returns the kind of a cart.
func KindOf(s *State) Kind {
	if _, ok := CustomerOf(s); ok {
		return CustomerCart
	}
	if _, ok := MergedInto(s); ok {
		return MergedCart
	}
	return GuestCart
}

// CustomerOf returns whose a customer's cart is.
func CustomerOf(s *State) (string, bool) { return s.Registers.Get(registerCustomer) }

// CustomerKey derives the ids of customers' carts, so that two regions never make two. Without it nobody can tell whose an id is.
type CustomerKey [32]byte

// CartID returns the id of a customer's cart. The number counts how often she was erased.
func (k *CustomerKey) CartID(customer, currency string, number int) ID {
	return deriveID(hmac.New(sha256.New, k[:]), customer, currency, number)
}

// Currency returns in which currency an id is that of a customer's cart of a number, if it is in any.
func (k *CustomerKey) Currency(id ID, customer string, number int) (string, bool) {
	mac := hmac.New(sha256.New, k[:])
	for _, currency := range Currencies() {
		if deriveID(mac, customer, currency, number) == id {
			return currency, true
		}
	}
	return "", false
}

// MaxErasures is how often one customer can be erased and come back.
const MaxErasures = 1000

// Number returns the number of a customer's cart, and whether this key made it.
func (k *CustomerKey) Number(id ID, s *State) (int, bool) {
	customer, ok := CustomerOf(s)
	mac := hmac.New(sha256.New, k[:])
	for number := 0; ok && number <= MaxErasures; number++ {
		if deriveID(mac, customer, CurrencyOf(s), number) == id {
			return number, true
		}
	}
	return 0, false
}

func deriveID(mac hash.Hash, customer, currency string, number int) ID {
	mac.Reset()
	text := []byte("cart\x00" + customer + "\x00" + currency + "\x00" + strconv.Itoa(number))
	mac.Write(text)
	return ID(mac.Sum(text[:0]))
}

// Blank stands for a customer's cart that there is not yet. It has no events, and cannot be encoded: an [Editor] makes a cart of it.
func Blank(customer, currency string, now time.Time) *State {
	at := crdt.TimestampAt(now)
	return &State{
		Registers: crdt.Registers{{Name: registerCurrency, Value: currency}, {Name: registerCustomer, Value: customer}},
		Lifetime:  crdt.Lifetime{Created: at, Updated: at, Expires: crdt.TimestampAt(now.Add(CustomerTimeToLive))},
	}
}
