package guest

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// record is all that is stored about one cart, except other people's reminders.
type record struct {
	match
	state     *rules.State // nil if the cart is erased or purged
	target    *rules.State // the existing customer's cart that it was merged into, or nil
	checkouts []checkout.Ref
	facts     []privacy.Checkout    // of checkouts
	positions privacy.LinePositions // of state; set with the first checkout
}

func (r *record) isCustomerCart() bool {
	return r.state != nil && rules.KindOf(r.state) == rules.CustomerCart
}

// size estimates the memory of the record's carts.
func (r *record) size() int { return sizeOf(r.state) + sizeOf(r.target) }

func sizeOf(state *rules.State) int {
	if state == nil {
		return 0
	}
	return store.Listed{State: state}.Size()
}

// match is a cart that has an email address, or has a checkout or a reminder with it.
type match struct {
	id        rules.ID
	reminders []privacy.Reminder
}

// search returns the distinct matches of an email address.
func (s Service) search(ctx context.Context, email string) (matches []match, _ error) {
	ids, err := s.searchCarts(ctx, email)
	if err != nil {
		return nil, err
	}
	inLedger, reminders, err := s.searchLedger(ctx, email)
	if err != nil {
		return nil, err
	}

	byCart := make(map[rules.ID][]privacy.Reminder)
	for _, r := range reminders {
		byCart[r.Cart] = append(byCart[r.Cart], r)
	}
	for _, id := range appendNew(nil, slices.Concat(ids, inLedger), nil) {
		matches = append(matches, match{id, byCart[id]})
	}
	return matches, nil
}

// load calls visit with the record of each match, in order. It holds about one page of carts at a time.
func (s Service) load(ctx context.Context, matches []match, finder *checkout.Finder, visit func(*record) error) error {
	for len(matches) > 0 {
		page, err := s.loadPage(ctx, matches)
		if err != nil {
			return err
		}
		matches = matches[len(page):]

		// The checkouts come last, so that they include every order that the states reflect.
		if err := s.loadCheckouts(ctx, page, finder); err != nil {
			return err
		}
		for _, r := range page {
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadPage returns the records of the first matches, without checkouts. It starts no more loads once they have reached
// [store.PageBytes].
func (s Service) loadPage(ctx context.Context, matches []match) (page []*record, _ error) {
	var size atomic.Int64
	calls, failed := errgroup.WithContext(context.WithoutCancel(ctx))
	calls.SetLimit(storeCalls)
	for _, m := range matches {
		if failed.Err() != nil || size.Load() >= store.PageBytes {
			break
		}
		r := &record{match: m}
		page = append(page, r)
		calls.Go(func() error {
			err := s.loadStates(ctx, r)
			size.Add(int64(r.size()))
			return err
		})
	}
	return page, calls.Wait()
}

func (s Service) loadCheckouts(ctx context.Context, page []*record, finder *checkout.Finder) error {
	if s.Checkouts == nil {
		return nil
	}

	byID := make(map[rules.ID]*record)
	var ids []rules.ID
	for _, r := range page {
		byID[r.id] = r
		ids = append(ids, r.id)
	}
	return s.Checkouts.OfCarts(ctx, ids, finder, func(ref checkout.Ref, c *checkout.Checkout) {
		byID[c.Cart].addCheckout(ref, c)
	})
}

func (r *record) addCheckout(ref checkout.Ref, c *checkout.Checkout) {
	if r.positions == nil {
		r.positions = privacy.PositionsOf(r.state)
	}
	r.checkouts = append(r.checkouts, ref)
	r.facts = append(r.facts, factsOf(c, r.positions))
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
	for c, err := range s.Checkouts.All(ctx, checkout.Query{Email: email, Limit: pageSize}) {
		if err != nil {
			return nil, nil, err
		}
		if c.Customer == "" {
			carts = append(carts, c.Cart)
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
	h := privacy.GuestHistory{ID: r.id, State: r.state, Target: r.target, Checkouts: r.facts}
	if r.target != nil {
		login, ok := rules.LoginTime(r.target, r.id)
		if !ok {
			login = r.state.Lifetime.Updated.Time() // the login is normally the last write
		}
		h.Login = login
	}
	for _, reminder := range r.reminders {
		if !reminder.UpdatedAt.IsZero() {
			h.Reminded = append(h.Reminded, reminder.UpdatedAt)
		}
	}
	return h
}

func factsOf(c *checkout.Checkout, positions privacy.LinePositions) privacy.Checkout {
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
	var lines []rules.LineID
	for _, l := range c.Lines {
		lines = append(lines, l.ID)
		hasText = hasText || len(l.Metadata) > 0
	}
	facts.Lines = positions.Set(lines)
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
