package ledgertest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// Offer is a test checkout, with the arguments for both opening and selling it.
type Offer struct {
	checkout.Opening
	Sale checkout.Sale
}

// NewID returns 16 random bytes for use as an id, key or hash.
func NewID() (id [16]byte) {
	rand.Read(id[:])
	return id
}

// NewOffer returns an offer created now, for a customer or, if customer is "", for a guest. Its email address is the
// customer id followed by @example.com.
func NewOffer(customer string, turn checkout.Turn, keys ...checkout.Key) Offer {
	now, email := time.Now().UTC().Truncate(time.Millisecond), customer+"@example.com"
	c := checkout.Checkout{Offer: rules.Offer{Email: &email}, Head: checkout.Head{
		ID: NewID(), Cart: turn.Cart, Customer: customer, State: checkout.Open, CreatedAt: now, ExpiresAt: now.Add(checkout.DefaultTTL),
	}}
	sale := checkout.Sale{
		ID: c.ID, OrderID: "order-" + c.ID.String(), Now: now.Add(time.Second),
		Keys: slices.SortedFunc(slices.Values(keys), checkout.Key.Compare), Turns: []checkout.Turn{turn},
	}
	// Encode the goods by hand, because only a checkout.Service can set a checkout's keys and sale numbers.
	goods, err := msgpack.Marshal([]any{rules.Offer{Currency: "EUR"}, rules.Claim{Keys: sale.Keys}, sale.Turns})
	if err != nil {
		panic(err)
	}
	row := c.Row()
	row.Goods = append(row.Goods[:1], goods...)
	return Offer{checkout.Opening{Row: row, Digest: NewID()}, sale}
}

// NewCart returns the first sale number of a new cart.
func NewCart() checkout.Turn { return checkout.Turn{Cart: NewID()} }

// Fresh returns an offer that shares no cart or entry with any other.
func Fresh(customer string) Offer { return NewOffer(customer, NewCart(), NewID(), NewID()) }

// Rival returns an offer for another cart that shares an entry with o.
func (o Offer) Rival() Offer { return NewOffer("", NewCart(), o.Sale.Keys[0], NewID()) }

// again returns the same offer with a new id, created later by the given duration.
func (o Offer) again(after time.Duration) Offer {
	o.Row.ID = NewID()
	o.Row.CreatedAt, o.Row.ExpiresAt = o.Row.CreatedAt.Add(after), o.Row.ExpiresAt.Add(after)
	o.Sale.ID, o.Sale.Now = o.Row.ID, o.Sale.Now.Add(after)
	return o
}

// Shop wraps a ledger and fails the test on any unexpected error. It is safe for concurrent use.
type Shop struct {
	testing.TB
	Ledger checkout.Ledger
}

// Check fails the test unless err is nil.
func (s Shop) Check(err error) {
	s.Helper()
	if err != nil {
		s.Error(err)
	}
}

// Equal fails the test unless got and want are deeply equal.
func (s Shop) Equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// Open inserts an offer.
func (s Shop) Open(o Offer) checkout.Inserted {
	s.Helper()
	inserted, err := s.Ledger.Insert(s.Context(), o.Opening)
	s.Check(err)
	return inserted
}

// Sell tries to complete an opened offer. It returns the resulting head and the competing sale, if any.
func (s Shop) Sell(o Offer) (checkout.Head, checkout.ID) {
	s.Helper()
	head, soldBy, err := s.Ledger.Sell(s.Context(), o.Sale)
	s.Check(err)
	return head, soldBy
}

// Buy opens and completes an offer, and returns it.
func (s Shop) Buy(o Offer) Offer {
	s.Helper()
	s.Open(o)
	head, _ := s.Sell(o)
	s.Equal("state after a sale", head.State, checkout.Completed)
	return o
}

// Refuse opens o and checks that the ledger rejects its completion because of the sale earlier.
func (s Shop) Refuse(o, earlier Offer) {
	s.Helper()
	s.Open(o)
	head, soldBy := s.Sell(o)
	s.Equal("head of a rejected sale", head, o.Row.Head)
	s.Equal("sold by", soldBy, earlier.Row.ID)
}

// Cancel tries to cancel an offer, and returns its state.
func (s Shop) Cancel(o Offer) checkout.State {
	s.Helper()
	head, err := s.Ledger.Cancel(s.Context(), o.Row.ID, o.Sale.Now)
	s.Check(err)
	return head.State
}

// Get returns the row of an offer, or the zero Row if the ledger has none.
func (s Shop) Get(o Offer) checkout.Row {
	s.Helper()
	row, err := s.Ledger.Get(s.Context(), o.Row.ID)
	if !errors.Is(err, checkout.ErrNotFound) {
		s.Check(err)
	}
	return row
}

// Erase erases a customer and carts.
func (s Shop) Erase(customer string, carts ...rules.ID) {
	s.Helper()
	s.Check(s.Ledger.Erase(s.Context(), customer, carts, time.Now()))
}

// WantAnonymous checks that an offer is completed and has its goods but no personal data.
func (s Shop) WantAnonymous(o Offer) {
	s.Helper()
	r := s.Get(o)
	sold := r.State == checkout.Completed && bytes.Equal(r.Goods, o.Row.Goods)
	anonymous := r.Customer == "" && len(r.Personal) == 0
	if !sold || !anonymous {
		s.Errorf("got %+v with personal data %q, want an anonymous sale", r.Head, r.Personal)
	}
}

// Abandon records the cart of an offer as abandoned a second after the offer was created. It reports whether the ledger
// recorded it, as opposed to skipping it.
func (s Shop) Abandon(o Offer) bool {
	s.Helper()
	found := []checkout.AbandonedCart{{
		Cart: o.Row.Cart, Customer: o.Row.Customer, UpdatedAt: o.Row.CreatedAt, Body: fmt.Appendf(nil, `{"customer_id":%q}`, o.Row.Customer),
	}}
	n, err := s.Ledger.Abandon(s.Context(), checkout.Search{Region: "eu", Through: o.Row.CreatedAt, Now: o.Sale.Now, Found: found})
	s.Check(err)
	return n == 1
}

func (s Shop) survey(o Offer) checkout.Findings {
	s.Helper()
	f, err := s.Ledger.Survey(s.Context(), checkout.Inquiry{
		Key:   o.Key,
		Keys:  o.Sale.Keys,
		Carts: []rules.ID{o.Row.Cart},
		Now:   o.Row.CreatedAt,
	})
	s.Check(err)
	return f
}
