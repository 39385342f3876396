package shop

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"cartd/api/client"
)

// loadGuest returns the guest's cart, or nil if there is none.
//
// Requests without cookies cannot be attributed to one visitor, so each of a new visitor's concurrent requests creates a cart.
// loadGuest moves the contents of the later carts into the first.
func (s *Shopper) loadGuest(ctx context.Context) (*ownCart, error) {
	guests := s.cookies.activeGuests()
	preferComplete(guests)
	var gone []guest
	for i, g := range guests {
		own, err := s.readGuest(ctx, g)
		if err == nil {
			own, err = s.noticeSales(ctx, g, own)
		}
		switch {
		case s.awaitsMerge(err):
			continue
		case isGone(err):
			gone = append(gone, g) // keep the cookie until another cart replaces it: the cart may be in an unreachable region
			continue
		case err != nil:
			return nil, err
		case own == nil:
			continue
		}

		for _, replaced := range gone {
			s.cookies.forget(replaced)
		}
		if i == len(guests)-1 {
			return own, nil
		}
		for _, duplicate := range guests[i+1:] {
			if err := s.absorb(ctx, g, own, duplicate); err != nil {
				return nil, err
			}
		}
		return s.readGuest(ctx, g) // a concurrent request may have moved the contents
	}
	return nil, nil
}

// preferComplete handles a first cart whose form was submitted twice. It moves the cart with the most successful commands to the
// front. Copying the missing lines instead would add them twice if the shopper submitted the form again.
func preferComplete(guests []guest) {
	best := 0
	for i, g := range guests {
		if g.Origin == guests[best].Origin && g.Progress > guests[best].Progress {
			best = i
		}
	}
	if best > 0 && !guests[0].hasCheckouts() { // a cart with a checkout may have a payment, so it must not be erased
		guests[0].displaced = true
		guests[0], guests[best] = guests[best], guests[0]
	}
}

// recordProgress counts a successful command if this request created the cart.
func (s *Shopper) recordProgress() {
	if g, ok := s.cookies.guest(s.created); ok {
		g.Progress++
		s.cookies.save(g)
	}
}

// awaitsMerge reports whether err means that a customer's guest cart is marked as merged. The merge may be incomplete, so
// [Shopper.Merge] still needs the cart's cookie.
func (s *Shopper) awaitsMerge(err error) bool {
	return s.customer != "" && client.ProblemTypeOf(err) == client.ProblemCartMerged
}

func (s *Shopper) readGuest(ctx context.Context, g guest) (*ownCart, error) {
	api := s.store.backEnd.ForGuest(g.Token)
	cart, err := withContext(s.cookies.context(g.id), func(seen string) (*client.Cart, error) {
		return forReading(api).GetCart(ctx, g.id, client.Seen(seen))
	})
	if err != nil {
		return nil, err
	}
	return &ownCart{cart, api, g.id}, nil
}

// createGuest creates a guest cart and sets its cookie. origin is the idempotency key of the command that triggered the creation.
func (s *Shopper) createGuest(ctx context.Context, origin string) (*ownCart, error) {
	if err := s.cookies.checkTemplate(); err != nil {
		return nil, err
	}
	created, err := s.store.backEnd.ForGuest("").CreateCart(ctx, client.CartCreate{Currency: s.store.currency})
	if err != nil {
		return nil, err
	}
	for _, gone := range s.cookies.activeGuests() {
		s.cookies.forget(gone)
	}
	s.cookies.save(guest{id: created.ID, Token: created.Token, Origin: origin})
	s.cookies.saveContext(created.ID, created.Context)
	s.created = created.ID

	cart := &client.Cart{ID: created.ID, Context: created.Context} // the command needs only these fields, and returns the full cart
	return &ownCart{cart, s.store.backEnd.ForGuest(created.Token), created.ID}, nil
}

// absorb moves the contents of a duplicate cart into own, which is the cart of first, and erases the duplicate. It uses idempotency
// keys, so it is safe to repeat and to run concurrently. It leaves a duplicate that has checkouts.
func (s *Shopper) absorb(ctx context.Context, first guest, own *ownCart, duplicate guest) error {
	if duplicate.hasCheckouts() {
		return nil
	}

	from, err := s.readGuest(ctx, duplicate)
	if s.awaitsMerge(err) {
		return nil
	}
	if isGone(err) {
		s.cookies.forget(duplicate)
		return nil
	}
	if err != nil {
		return err
	}

	switch {
	case duplicate.Origin != first.Origin:
		err = s.copyCart(ctx, own, from.Cart, duplicate.Origin)
	case duplicate.displaced: // the shopper may have used it before the other response arrived
		from.LineItems = surplus(from.LineItems, own.LineItems)
		err = s.copyCart(ctx, own, from.Cart, duplicate.id)
	}
	if err != nil {
		return err
	}

	if err := from.api.EraseCart(ctx, from.ID); err != nil && !isGone(err) {
		return err
	}
	s.cookies.forget(duplicate)
	return nil
}

// surplus returns lines with the quantities in others subtracted. It omits lines that have no units left.
func surplus(lines, others []client.LineItem) (rest []client.LineItem) {
	for _, line := range lines {
		if i := slices.IndexFunc(others, func(other client.LineItem) bool { return isSameProduct(line, other) }); i >= 0 {
			line.Quantity -= others[i].Quantity
		}
		if line.Quantity > 0 {
			rest = append(rest, line)
		}
	}
	return rest
}

// isSameProduct reports whether two carts' lines would be one line in a single cart.
func isSameProduct(a, b client.LineItem) bool {
	return a.SKU == b.SKU && maps.Equal(a.Options, b.Options)
}

// copyCart adds the contents of a cart to own. It skips changes that cartd rejects, for example if the combined quantity exceeds the
// stock.
func (s *Shopper) copyCart(ctx context.Context, own *ownCart, from *client.Cart, origin string) error {
	if _, err := s.addAll(ctx, own, ItemsOf(from.LineItems), origin); err != nil {
		return err
	}

	record := func(cart *client.Cart, err error) error {
		if p := Rejection(err); p != nil && p.Status == http.StatusUnprocessableEntity {
			return nil
		}
		if err == nil {
			s.wrote(own, cart)
		}
		return err
	}
	for _, code := range from.DiscountCodes {
		if err := record(own.api.PutDiscountCode(ctx, own.ID, code, withKey(deriveKey(origin, "code", code)))); err != nil {
			return err
		}
	}

	patch := client.CartPatch{
		Email: from.Email, Note: from.Note, ShippingOption: from.ShippingOption,
		ShippingAddress: from.ShippingAddress, BillingAddress: from.BillingAddress, Metadata: make(client.MetadataPatch),
	}
	for name, value := range from.Metadata {
		patch.Metadata[name] = &value
	}
	if isEmpty(patch) {
		return nil
	}
	return record(own.api.UpdateCart(ctx, own.ID, patch, withKey(deriveKey(origin, "details"))))
}

// isEmpty reports whether a patch changes nothing.
func isEmpty(patch client.CartPatch) bool { return encode(patch) == encode(client.CartPatch{}) }
