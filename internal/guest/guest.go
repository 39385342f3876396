// Package guest finds and erases the data of a shopper who is known only by an email address.
//
// Anyone can enter any address, so a match never includes a customer's cart or checkout.
package guest

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/privacy"
)

// Service finds and erases guests.
type Service struct {
	Carts     *cart.Service
	Checkouts *checkout.Service // nil if there is no ledger
}

// Data is the stored data of a guest.
type Data struct {
	Carts     []store.Listed   // without the details of other guests' orders
	Removed   []rules.LineView // the lines that have left Carts, unless another guest may have ordered them
	Checkouts []*checkout.Checkout
	Reminders []privacy.Reminder

	// exclusive lists the carts, stored or purged, that have no order of another person. Only those can be erased whole.
	exclusive []rules.ID
	// toErase lists the stored carts with any of the guest's data. Their states omit the personal registers that must stay.
	toErase []store.Listed
}

// Empty reports whether nothing was found.
func (d Data) Empty() bool { return len(d.Carts)+len(d.Checkouts)+len(d.Reminders) == 0 }

// Find returns all data of the guest with an email address.
func (s Service) Find(ctx context.Context, email string) (d Data, err error) {
	if email == "" { // the lists would match everyone
		return Data{}, &rules.Error{Reason: rules.Invalid, Pointer: "/email", Detail: "the parameter email is required"}
	}
	ids, err := s.search(ctx, email)
	if err != nil {
		return Data{}, err
	}
	matches, err := s.listCheckouts(ctx, checkout.Query{Email: email})
	if err != nil {
		return Data{}, err
	}
	for _, c := range matches {
		if c.Customer == "" {
			ids = append(ids, c.Cart)
		}
	}
	if s.Checkouts != nil {
		d.Reminders, err = s.Checkouts.Privacy().Reminders(ctx, email)
		if err != nil {
			return Data{}, err
		}
	}
	for _, r := range d.Reminders {
		ids = append(ids, r.Cart)
	}
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			continue
		}
		if err := s.addCart(ctx, &d, id, email); err != nil {
			return Data{}, err
		}
	}
	return d, nil
}

// addCart adds the guest's part of a cart and of its checkouts to d.
func (s Service) addCart(ctx context.Context, d *Data, id rules.ID, email string) error {
	state, err := s.inspect(ctx, id)
	if err != nil {
		return err
	}
	if state != nil && rules.KindOf(state) == rules.CustomerCart {
		return nil
	}
	all, err := s.listCheckouts(ctx, checkout.Query{Cart: id})
	if err != nil {
		return err
	}
	login, err := s.loginTime(ctx, id, state)
	if err != nil {
		return err
	}
	own, othersOrders := splitCheckouts(all, email, login)
	var current string
	if state != nil {
		current = privacy.EmailOf(state)
	}
	// A cart from which the guest has removed the email address is still hers, and may have her street.
	toOtherGuest := current != "" && !privacy.SameEmail(current, email)
	toCustomer := !login.IsZero() && !slices.ContainsFunc(own, func(c *checkout.Checkout) bool { return c.Email != nil })
	passedOn := toOtherGuest || toCustomer
	if passedOn || othersOrders {
		own = slices.DeleteFunc(own, func(c *checkout.Checkout) bool { return c.Email == nil }) // it could be anyone's
	} else {
		d.exclusive = append(d.exclusive, id)
	}
	d.Checkouts = append(d.Checkouts, own...)
	switch {
	case state == nil:
	case passedOn:
		d.addFormerCart(id, state, own)
	default:
		d.addCurrentCart(id, state, ordersOfOtherGuests(all, email))
	}
	return nil
}

// splitCheckouts returns those of a cart's checkouts that may be the guest's, and reports whether another person has an order
// among the rest. A login, unless its time is zero, gives the customer every checkout since the last sale before it.
func splitCheckouts(all []*checkout.Checkout, email string, login time.Time) (own []*checkout.Checkout, othersOrders bool) {
	for _, c := range all {
		precedesGuestSale := slices.ContainsFunc(all, func(sale *checkout.Checkout) bool {
			return sale.State == checkout.Completed && !sale.CompletedAt.After(login) && !c.CreatedAt.After(sale.CompletedAt)
		})
		wentToCustomer := !login.IsZero() && !precedesGuestSale
		switch {
		case c.Customer != "", wentToCustomer:
			othersOrders = true
		case c.Email == nil, privacy.SameEmail(*c.Email, email):
			own = append(own, c)
		case isOrder(c): // an unpaid one may just have her address with a typo
			othersOrders = true
		}
	}
	return own, othersOrders
}

// inspect returns a cart, or nil if it is erased or purged.
func (s Service) inspect(ctx context.Context, id rules.ID) (*rules.State, error) {
	state, err := s.Carts.Inspect(ctx, id, cart.Access{Trusted: true}, nil)
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	}
	return state, err
}

// loginTime returns when a cart, whose state may be nil, was merged into an existing customer's, or the zero time.
func (s Service) loginTime(ctx context.Context, id rules.ID, state *rules.State) (time.Time, error) {
	if state == nil || rules.KindOf(state) != rules.MergedCart {
		return time.Time{}, nil
	}
	into, _ := rules.MergedInto(state)
	target, err := s.inspect(ctx, into)
	if target == nil {
		return time.Time{}, err
	}
	if login, ok := rules.LoginTime(target, id); ok {
		return login, nil
	}
	return state.Lifetime.Updated.Time(), nil // the login is normally the last write
}

func (s Service) listCheckouts(ctx context.Context, q checkout.Query) (all []*checkout.Checkout, err error) {
	for more := s.Checkouts != nil; more; more = q.After != nil {
		var page []*checkout.Checkout
		page, q.After, err = s.Checkouts.List(ctx, q)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
	}
	return all, nil
}

func (s Service) search(ctx context.Context, email string) (ids []rules.ID, _ error) {
	q := cart.Search{Email: email}
	for more := true; more; more = q.Cursor != "" {
		page, err := s.Carts.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, c := range page.Carts {
			ids = append(ids, c.ID)
		}
		q.Cursor = page.Next
	}
	return ids, nil
}

// Erase erases the result of [Service.Find]. With options, closed checkouts also lose their line options. After an error,
// the caller must repeat both calls. The steps are ordered so that Find still returns whatever remains.
func (s Service) Erase(ctx context.Context, d Data, options bool, want store.Durability) error {
	if options {
		if err := s.eraseOptions(ctx, d.Checkouts); err != nil {
			return err
		}
	}
	for _, c := range d.toErase {
		if err := s.eraseCart(ctx, d, c, want); err != nil {
			return err
		}
	}
	if s.Checkouts == nil {
		return nil
	}
	ledger := s.Checkouts.Privacy()
	for _, id := range d.exclusive {
		if err := ledger.EraseCart(ctx, id); err != nil {
			return err
		}
	}
	for _, r := range d.Reminders {
		if err := ledger.EraseReminders(ctx, r.Cart); err != nil {
			return err
		}
	}
	for _, c := range d.Checkouts {
		const withOptions = false
		_, err := s.Checkouts.EraseCheckout(ctx, c.ID, withOptions)
		if err != nil && !errors.Is(err, checkout.ErrNotFound) { // it may have been purged meanwhile
			return err
		}
	}
	return nil
}

// eraseCart erases a cart. It only clears one with another person's order, because a tombstone would erase that order too.
func (s Service) eraseCart(ctx context.Context, d Data, c store.Listed, want store.Durability) error {
	if slices.Contains(d.exclusive, c.ID) {
		return s.Carts.EraseGuest(ctx, c.ID, want)
	}
	return s.Carts.ClearPersonal(ctx, c, want)
}

func (s Service) eraseOptions(ctx context.Context, checkouts []*checkout.Checkout) error {
	for _, c := range checkouts {
		if err := s.Checkouts.Privacy().EraseOptions(ctx, c.ID); err != nil {
			return err
		}
	}
	return nil
}
