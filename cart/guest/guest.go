// Package guest finds and erases the data of a shopper who is known only by an email address. It loads each cart's history,
// and [privacy.GuestHistory] decides what is the guest's.
//
// Anyone can enter any address, so a match never includes a customer's cart or checkout.
package guest

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Service finds and erases guests.
type Service struct {
	Carts     *cart.Service
	Checkouts *checkout.Service // nil if there is no ledger
}

// Data is the stored data of a guest.
type Data struct {
	Carts     []rules.ID // see [Service.EachCart]
	Checkouts []checkout.Ref
	Reminders []Reminder
	Uncertain privacy.IDs // neither exported nor erased

	// SameAddress is erased, but not exported. See [privacy.GuestShare].
	SameAddress []checkout.Ref

	exclusive []rules.ID // the carts, stored or purged, that can be erased whole
	shared    []rules.ID // the other carts in which the guest has a part

	// A guest's carts need not fit in memory. Only the first shares are kept, and the others are derived again when needed.
	kept      []cartShare
	keptSize  int
	dropped   []match
	spellings privacy.Spellings
}

// Reminder is a reminder with the guest's email address. [Service.EachReminder] provides its copy of the cart.
type Reminder struct {
	privacy.Reminder
	hides bool // see [privacy.GuestShare]
}

// cartShare has the states of a [privacy.GuestShare]. Each may be nil.
type cartShare struct {
	id            rules.ID
	visible, part *rules.State
}

func shareOf(c *record, share privacy.GuestShare) cartShare {
	if c.isCustomerCart() {
		return cartShare{id: c.id}
	}
	return cartShare{c.id, share.Visible, share.Part}
}

// Empty reports whether nothing was found.
func (d Data) Empty() bool { return len(d.Carts)+len(d.Checkouts)+len(d.Reminders) == 0 }

// Affected returns the carts and checkouts that an erasure changes. A cart may be listed repeatedly.
func (d Data) Affected() (ids privacy.IDs) {
	ids.Carts = slices.Concat(d.exclusive, d.shared)
	for _, c := range slices.Concat(d.Checkouts, d.SameAddress) {
		ids.Carts, ids.Checkouts = append(ids.Carts, c.Cart), append(ids.Checkouts, rules.ID(c.ID))
	}
	return ids
}

// Find returns all data of the guest with an email address. Its round trips to the ledger do not grow with each cart.
// The matches of the address's [privacy.TransitionalForm] are uncertain.
func (s Service) Find(ctx context.Context, email string) (Data, error) {
	if email == "" { // the lists would match everyone
		return Data{}, &rules.Error{Reason: rules.Invalid, Pointer: "/email", Detail: "the parameter email is required"}
	}
	d, err := s.find(ctx, email)
	transitional, ok := privacy.TransitionalForm(email)
	if err != nil || !ok {
		return d, err
	}
	similar, err := s.find(ctx, transitional)
	if err != nil {
		return Data{}, err
	}
	d.addUncertain(similar)
	return d, nil
}

// addUncertain lists the data of a similar address as uncertain, unless an erasure of d covers it.
func (d *Data) addUncertain(similar Data) {
	carts := slices.Concat(similar.Uncertain.Carts, similar.Carts)
	for _, r := range similar.Reminders {
		carts = append(carts, r.Cart)
	}
	checkouts := slices.Concat(checkout.IDsOf(similar.Checkouts), checkout.IDsOf(similar.SameAddress), similar.Uncertain.Checkouts)
	d.Uncertain.Carts = appendNew(d.Uncertain.Carts, carts, d.exclusive)
	d.Uncertain.Checkouts = appendNew(d.Uncertain.Checkouts, checkouts, d.Affected().Checkouts)
}

// appendNew appends the ids that are neither in list nor in except.
func appendNew(list, ids, except []rules.ID) []rules.ID {
	seen := make(map[rules.ID]bool)
	for _, id := range slices.Concat(list, except) {
		seen[id] = true
	}
	for _, id := range ids {
		if !seen[id] {
			seen[id] = true
			list = append(list, id)
		}
	}
	return list
}

// find returns the data that is stored under the spellings of an address.
func (s Service) find(ctx context.Context, email string) (d Data, err error) {
	matches, err := s.search(ctx, email)
	if err != nil {
		return Data{}, err
	}
	d.spellings = privacy.SpellingsOf(email)
	err = s.load(ctx, matches, new(checkout.Finder), func(c *record) error {
		d.add(c, c.history().Share(d.spellings))
		return nil
	})
	if err != nil {
		return Data{}, err
	}
	return d, nil
}

func (d *Data) add(c *record, share privacy.GuestShare) {
	for _, r := range c.reminders {
		d.Reminders = append(d.Reminders, Reminder{r, share.Hides})
	}
	if c.isCustomerCart() {
		return
	}
	for _, own := range c.checkouts {
		if slices.Contains(share.Checkouts, rules.ID(own.ID)) {
			d.Checkouts = append(d.Checkouts, own)
		}
		if slices.Contains(share.SameAddress, rules.ID(own.ID)) {
			d.SameAddress = append(d.SameAddress, own)
		}
	}
	d.Uncertain.Carts = append(d.Uncertain.Carts, share.Uncertain.Carts...)
	d.Uncertain.Checkouts = append(d.Uncertain.Checkouts, share.Uncertain.Checkouts...)
	if share.Visible != nil {
		d.Carts = append(d.Carts, c.id)
	}
	if share.Exclusive {
		d.exclusive = append(d.exclusive, c.id)
	} else if share.Part != nil {
		d.shared = append(d.shared, c.id)
	}
	switch {
	case share.Visible == nil && share.Part == nil:
	case d.keptSize < store.PageBytes:
		d.kept = append(d.kept, shareOf(c, share))
		d.keptSize += sizeOf(c.state)
	default:
		d.dropped = append(d.dropped, c.match)
	}
}

// EachReminder calls visit for the guest's reminders that are still queued. cartJSON is the reminder's copy of the cart,
// without the contents that may be another person's.
func (s Service) EachReminder(ctx context.Context, d Data, visit func(r Reminder, cartJSON []byte) error) error {
	for _, r := range d.Reminders {
		body, err := s.Checkouts.ReminderBody(ctx, r.ID)
		if err != nil {
			return err
		}
		if body == nil {
			continue
		}

		if r.hides {
			body, err = withoutDetails(body)
			if err != nil {
				return err
			}
		}
		if err := visit(r, body); err != nil {
			return err
		}
	}
	return nil
}

// EachCart calls visit for the guest's carts, without the contents that may be another person's.
func (s Service) EachCart(ctx context.Context, d Data, visit func(store.Listed) error) error {
	show := func(c cartShare) error {
		if c.visible == nil {
			return nil
		}
		return visit(store.Listed{ID: c.id, State: c.visible})
	}
	for _, c := range d.kept {
		if err := show(c); err != nil {
			return err
		}
	}
	return s.reload(ctx, d, d.Carts, show)
}

// reload derives the shares of those of the carts that d has dropped, and calls visit for each.
func (s Service) reload(ctx context.Context, d Data, carts []rules.ID, visit func(cartShare) error) error {
	wanted := make(map[rules.ID]bool)
	for _, id := range carts {
		wanted[id] = true
	}
	matches := slices.DeleteFunc(slices.Clone(d.dropped), func(m match) bool { return !wanted[m.id] })
	return s.load(ctx, matches, new(checkout.Finder), func(c *record) error {
		return visit(shareOf(c, c.history().Share(d.spellings)))
	})
}

// eraseParts removes the guest's parts of the carts that cannot be erased whole.
func (s Service) eraseParts(ctx context.Context, d Data, want store.Durability) error {
	erase := func(ctx context.Context, c cartShare) error {
		if c.part == nil {
			return nil
		}
		_, err := s.Carts.ClearPersonal(ctx, store.Listed{ID: c.id, State: c.part}, want)
		return err
	}
	if err := forEach(ctx, storeCalls, d.kept, erase); err != nil {
		return err
	}
	return s.reload(ctx, d, d.shared, func(c cartShare) error { return erase(ctx, c) })
}

// Erase erases the result of [Service.Find]. After an error, the caller must repeat both calls. The steps are ordered so that
// Find still returns whatever remains, and a repeat skips what is done.
func (s Service) Erase(ctx context.Context, d Data, options privacy.OptionsPolicy, want store.Durability) (privacy.Erasure, error) {
	result := privacy.Erasure{Affected: d.Affected(), Uncertain: d.Uncertain}
	// This precedes the options, because lines without them have other ids, and would no longer count as sold.
	err := s.eraseParts(ctx, d, want)
	if err != nil {
		return result, err
	}
	if s.Checkouts != nil {
		result.Options, err = s.Checkouts.PrepareErasure(ctx, slices.Concat(d.Checkouts, d.SameAddress), options)
		if err != nil {
			return result, err
		}
	}
	err = forEach(ctx, storeCalls, d.exclusive, func(ctx context.Context, id rules.ID) error { return s.Carts.EraseGuest(ctx, id, want) })
	if err != nil || s.Checkouts == nil {
		return result, err
	}
	return result, s.eraseLedger(ctx, d)
}

func (s Service) eraseLedger(ctx context.Context, d Data) error {
	var reminded []rules.ID
	for _, r := range d.Reminders {
		if !slices.Contains(d.exclusive, r.Cart) {
			reminded = append(reminded, r.Cart)
		}
	}
	if err := forEach(ctx, ledgerCalls, reminded, s.Checkouts.EraseReminders); err != nil {
		return err
	}
	// These come first, because a repeat recognizes them by the addresses in the guest's own checkouts.
	if err := s.Checkouts.EraseRecords(ctx, privacy.IDs{Checkouts: checkout.IDsOf(d.SameAddress)}); err != nil {
		return err
	}
	return s.Checkouts.EraseRecords(ctx, privacy.IDs{Carts: d.exclusive, Checkouts: checkout.IDsOf(d.Checkouts)})
}

// The numbers of concurrent calls. The ledger's few connections also serve sales.
const storeCalls, ledgerCalls = 16, 4

// forEach calls f for the items, up to limit at a time, until a call fails.
func forEach[T any](ctx context.Context, limit int, items []T, f func(context.Context, T) error) error {
	calls, failed := errgroup.WithContext(context.WithoutCancel(ctx))
	calls.SetLimit(limit)
	for _, item := range items {
		if failed.Err() != nil {
			break
		}
		calls.Go(func() error { return f(ctx, item) })
	}
	return calls.Wait()
}
