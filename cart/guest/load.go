package guest

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// record is all that is stored about one cart, except other people's reminders.
type record struct {
	id        rules.ID
	state     *rules.State // nil if the cart is erased or purged
	target    *rules.State // the existing customer's cart that it was merged into, or nil
	checkouts []*checkout.Checkout
	reminders []privacy.Reminder
}

func (r *record) isCustomerCart() bool {
	return r.state != nil && rules.KindOf(r.state) == rules.CustomerCart
}

// load returns the carts that have an email address, or have a checkout or a reminder with it.
func (s Service) load(ctx context.Context, email string) (records []*record, _ error) {
	ids, err := s.searchCarts(ctx, email)
	if err != nil {
		return nil, err
	}
	inLedger, reminders, err := s.searchLedger(ctx, email)
	if err != nil {
		return nil, err
	}
	byID := make(map[rules.ID]*record)
	var distinct []rules.ID
	for _, id := range slices.Concat(ids, inLedger) {
		if byID[id] == nil {
			byID[id] = &record{id: id}
			records, distinct = append(records, byID[id]), append(distinct, id)
		}
	}
	for _, r := range reminders {
		byID[r.Cart].reminders = append(byID[r.Cart].reminders, r)
	}
	if err := forEach(ctx, storeCalls, records, s.loadStates); err != nil || s.Checkouts == nil {
		return records, err
	}
	// The checkouts come last, so that they include every order that the states reflect.
	checkouts, err := s.Checkouts.OfCarts(ctx, distinct)
	for _, c := range checkouts {
		byID[c.Cart].checkouts = append(byID[c.Cart].checkouts, c)
	}
	return records, err
}

func (s Service) searchCarts(ctx context.Context, email string) (ids []rules.ID, _ error) {
	q := cart.Search{Email: email, Limit: cart.MaxPage}
	for more := true; more; more = q.Cursor != "" {
		page, err := s.Carts.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, c := range page.Carts {
			if rules.KindOf(c.State) != rules.CustomerCart {
				ids = append(ids, c.ID)
			}
		}
		q.Cursor = page.Next
	}
	return ids, nil
}

// searchLedger returns the guest's reminders, and their carts and those of the guest's checkouts.
func (s Service) searchLedger(ctx context.Context, email string) (carts []rules.ID, _ []privacy.Reminder, err error) {
	if s.Checkouts == nil {
		return nil, nil, nil
	}
	const pageSize = 500
	q := checkout.Query{Email: email, Limit: pageSize}
	for more := true; more; more = q.After != nil {
		var page []*checkout.Checkout
		page, q.After, err = s.Checkouts.List(ctx, q)
		if err != nil {
			return nil, nil, err
		}
		for _, c := range page {
			if c.Customer == "" {
				carts = append(carts, c.Cart)
			}
		}
	}
	reminders, err := s.Checkouts.Reminders(ctx, email)
	for _, r := range reminders {
		carts = append(carts, r.Cart)
	}
	return carts, reminders, err
}

func (s Service) loadStates(ctx context.Context, r *record) (err error) {
	r.state, err = s.inspect(ctx, r.id)
	if r.state != nil && rules.KindOf(r.state) == rules.MergedCart {
		into, _ := rules.MergedInto(r.state)
		r.target, err = s.inspect(ctx, into)
	}
	return err
}

// inspect returns a cart, or nil if it is erased or purged.
func (s Service) inspect(ctx context.Context, id rules.ID) (*rules.State, error) {
	state, err := s.Carts.Inspect(ctx, id, cart.Access{Trusted: true}, nil)
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	}
	return state, err
}

func (r *record) history() privacy.GuestHistory {
	h := privacy.GuestHistory{ID: r.id, State: r.state, Target: r.target}
	if r.target != nil {
		login, ok := rules.LoginTime(r.target, r.id)
		if !ok {
			login = r.state.Lifetime.Updated.Time() // the login is normally the last write
		}
		h.Login = login
	}
	for _, c := range r.checkouts {
		h.Checkouts = append(h.Checkouts, factsOf(c))
	}
	for _, reminder := range r.reminders {
		var reported struct {
			UpdatedAt time.Time `json:"updated_at"`
		}
		if json.Unmarshal(reminder.Data, &reported) == nil {
			h.Reminded = append(h.Reminded, reported.UpdatedAt)
		}
	}
	return h
}

func factsOf(c *checkout.Checkout) privacy.Checkout {
	facts := privacy.Checkout{
		ID: rules.ID(c.ID), Cart: c.Cart, Customer: c.Customer, CreatedAt: c.CreatedAt, CompletedAt: c.CompletedAt,
		Paying:    c.Payment != nil && c.Payment.State == checkout.PaymentPending,
		Attempted: c.Payment != nil,
		Erased:    c.Erased(),
	}
	for _, address := range []*rules.Address{c.ShippingAddress, c.BillingAddress} {
		if address != nil {
			facts.Addresses = append(facts.Addresses, *address)
		}
	}
	if c.Email != nil {
		facts.Email = *c.Email
	}
	hasAddress := c.Email != nil || len(facts.Addresses) > 0
	hasText := c.Note != nil || len(c.Metadata)+len(c.PrivateMetadata) > 0 || c.HasOptions()
	for _, l := range c.Lines {
		facts.Lines = append(facts.Lines, l.ID)
		hasText = hasText || len(l.Metadata) > 0
	}
	facts.Blank = !hasAddress && !hasText
	return facts
}

// withoutDetails returns a reminder's copy of a cart without the fields that an earlier guest may have written. The copy does
// not say when each was written.
func withoutDetails(cartJSON []byte) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(cartJSON, &fields); err != nil {
		return nil, err
	}
	for _, optional := range []string{"shipping_address", "billing_address", "shipping_option"} {
		delete(fields, optional)
	}
	fields["note"], fields["metadata"], fields["line_items"] = []byte("null"), []byte("{}"), []byte("[]")
	return json.Marshal(fields)
}
