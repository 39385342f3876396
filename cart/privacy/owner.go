package privacy

import (
	"slices"
	"time"

	"cartd/cart/rules"
)

// Owner says whose data something is, relative to the person who is exported or erased.
type Owner uint8

// The owners. Only data of the first kind is exported and erased.
const (
	Own Owner = 1 << iota
	Uncertain
	Other
)

// Checkout holds the facts about a checkout that decide its owner.
type Checkout struct {
	ID, Cart    rules.ID
	Customer    string
	CreatedAt   time.Time
	CompletedAt time.Time // zero unless it is completed

	// Only a [CustomerHistory] needs these facts.
	OnCustomerCart bool // Cart is an id of Customer's own carts
	RivalClaim     bool // Cart is an agent's, and the person who opened the checkout may not be the one who logged in with it

	// Only a [GuestHistory] needs these facts.
	Email     string
	Addresses []rules.Address // for shipping and billing, as far as it has them
	Attempted bool            // a payment attempt was started
	Paying    bool            // a payment is pending
	Erased    bool            // its personal data was erased
	Blank     bool            // it has neither personal data nor line options
	Lines     LineSet         // those of its lines that the cart still has
}

func (c Checkout) completed() bool { return !c.CompletedAt.IsZero() }

// isOrder reports whether a checkout is completed or being paid.
func (c Checkout) isOrder() bool { return c.completed() || c.Paying }

// Login is the merge of a guest cart into a customer's cart.
//
// A login gives the customer all checkouts of the guest cart. Those that precede a guest's sale also stay the guest's.
// With --separate-guest-orders, the three policies for the customer differ on purpose:
//
//   - Access: the customer cannot read a checkout that [Login.PrecedesGuestSale]. Later ones stay readable, because the
//     customer may be paying for them.
//   - Export: nothing of the cart if it [Login.HasGuestSale], because later checkouts inherit the guest's details.
//   - Erasure: everything, because the cart is erased with the customer's, and its tombstone covers all its checkouts.
type Login struct {
	At        time.Time
	Checkouts []Checkout // of the guest cart
}

func (l Login) isGuestSale(c Checkout) bool {
	return c.Customer == "" && c.completed() && !c.CompletedAt.After(l.At)
}

// HasGuestSale reports whether a guest bought from the cart before the login.
func (l Login) HasGuestSale() bool { return slices.ContainsFunc(l.Checkouts, l.isGuestSale) }

// PrecedesGuestSale reports whether c is a sale from before the login, or was opened before one.
func (l Login) PrecedesGuestSale(c Checkout) bool {
	return slices.ContainsFunc(l.Checkouts, func(sale Checkout) bool {
		precedes := sale.ID == c.ID || !c.CreatedAt.After(sale.CompletedAt)
		return l.isGuestSale(sale) && precedes
	})
}
