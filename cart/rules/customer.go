package rules

import (
	"crypto/hmac"
	"crypto/sha256"
	"hash"
	"strconv"
	"time"

	"cartd/crdt"
)

// MaxCustomer is the maximum length of a customer id, in bytes.
const MaxCustomer = 255

// CheckCustomer returns an [Invalid] error if id is not a valid customer id.
func CheckCustomer(id string) error {
	if problem := identifier.violation(id, MaxCustomer); problem != "" {
		return invalid("", "the customer id %s", problem)
	}
	return nil
}

// Kind distinguishes guest carts, customer carts and merged carts.
type Kind uint8

// The kinds of carts. Stores persist these numbers, so they must not change.
const (
	GuestCart    Kind = iota // accessed with its token
	CustomerCart             // accessed by its customer
	MergedCart               // a former guest cart that was merged into a customer cart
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

// CustomerOf returns the id of the customer who owns the cart, and false if it is not a customer cart.
func CustomerOf(s *State) (string, bool) { return s.Registers.Get(registerCustomer) }

// CustomerKey is the secret from which customer cart ids are derived, so that all regions compute the same id for a
// customer. Without the key, a cart id cannot be linked to its customer.
type CustomerKey [32]byte

// CartID returns the id of a customer's cart in a currency. number is how many times the customer has been erased.
func (k *CustomerKey) CartID(customer, currency string, number int) ID {
	return deriveID(hmac.New(sha256.New, k[:]), customer, currency, number)
}

// Currency returns the currency for which [CustomerKey.CartID] derives id from customer and number, and false if there
// is none.
func (k *CustomerKey) Currency(id ID, customer string, number int) (string, bool) {
	mac := hmac.New(sha256.New, k[:])
	for _, currency := range Currencies() {
		if deriveID(mac, customer, currency, number) == id {
			return currency, true
		}
	}
	return "", false
}

// MarkerID returns the id of an erasure marker: a tombstone that stands for the customer's carts with that number, in
// all currencies.
func (k *CustomerKey) MarkerID(customer string, number int) ID {
	return k.CartID(customer, "*", number)
}

// MaxErasures is how many times one customer can be erased and return.
const MaxErasures = 1000

// Number returns the erasure count from which the id of the customer cart s was derived. It reports false if this key
// did not derive id.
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

// Blank returns a placeholder for a customer cart that does not exist yet. It is empty, has no events and cannot be
// encoded. An [Editor] turns it into a real cart at the first write.
func Blank(customer, currency string, now time.Time) *State {
	at := crdt.TimestampAt(now)
	return &State{
		Registers: crdt.Registers{{Name: registerCurrency, Value: currency}, {Name: registerCustomer, Value: customer}},
		Lifetime:  crdt.Lifetime{Created: at, Updated: at, Expires: crdt.TimestampAt(now.Add(CustomerTimeToLive))},
	}
}

// After the customer key changes, a cart whose id came from the old key is merged into the customer's current cart like
// a guest cart, and remains as a merged cart. Its checkouts and idempotency keys thus stay with the customer, an old
// backup cannot resurrect it, and it is erased with the customer.

// Inherit returns the customer cart s, whose id is id, merged with former, the same customer's cart under another
// [CustomerKey]. s is an empty state if the customer has no cart under the current key.
func (by Editor) Inherit(id ID, s *State, formerID ID, former *State) *State {
	s = by.Swept(s)
	event := by.event(former, max(s.Lifetime.Updated, former.Lifetime.Updated)+1)
	d := event.Touch(s)
	d.Lifetime.Created, d.Lifetime.Expires = former.Lifetime.Created, former.Lifetime.Expires
	customer, _ := CustomerOf(former)
	event.Write(d, registerCurrency, CurrencyOf(former), false)
	event.Write(d, registerCustomer, customer, false)
	if KindOf(s) == MergedCart {
		event.Write(d, registerMerged, "", true)
	}
	for last := range former.VV.Latest() {
		switch origin := former.Origin(last.Replica); origin {
		case "":
		case string(id[:]): // these events return to their original cart, which must not become its own guest
			event.Adopt(d, last.Replica, "former "+origin)
		default:
			event.Adopt(d, last.Replica, origin)
		}
	}
	return by.join(applyDelta(s, d), formerID, former, event.At+1).State
}

// Redirect returns s, a customer cart or a merged cart, marked as merged into the cart with id into.
func (by Editor) Redirect(s *State, into ID) *State {
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	event.Write(d, registerMerged, string(into[:]), false)
	if KindOf(s) == CustomerCart {
		event.Write(d, registerCustomer, "", true)
	}
	return applyDelta(s, d)
}

// Moved reports whether s used to be a customer cart, and was merged into the customer's new cart after a change of the
// [CustomerKey].
func Moved(s *State) bool {
	return KindOf(s) == MergedCart && s.Registers.Find(registerCustomer) != nil
}

// Swept returns the customer cart s emptied by a new event if it has expired. Otherwise, it returns s without any
// content left from an earlier, expired cart with the same id.
func (by Editor) Swept(s *State) *State {
	if by.Now.Dormant(s) {
		return applyDelta(s, by.Sweep(s))
	}
	if d := by.dropLapsed(s); d != nil {
		return applyDelta(s, d)
	}
	return s
}

// Outline returns s without its contents: the lines, discount codes, operation ids, receipts and client registers. An outline is
// small, and still shows whose cart it is and how it was merged. It must not be stored, and [Moment.Purged] does not apply to it.
func Outline(s *State) *State {
	outline := &State{VV: s.VV, Lifetime: s.Lifetime, Erased: s.Erased}
	for _, r := range s.Registers {
		if !isClientRegister(r) && r.Name != registerReceipts {
			outline.Registers = append(outline.Registers, r)
		}
	}
	return outline
}
