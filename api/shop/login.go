package shop

import (
	"context"
	"time"

	"cartd/api/client"
)

// logoutTimeout limits the merge before a logout, which must succeed while cartd is down.
const logoutTimeout = 3 * time.Second

// Merge moves the browser's guest cart into the customer's cart, and returns the merge report. It returns nil if there is nothing to
// merge.
//
// [Shopper.LogOut] and the methods that read or change the cart also merge. Call Merge only if you need the report, and call it
// first after the login. The methods that take a checkout's ID do not merge.
//
// The quantities of the two carts are added. The exception is a product that is to be bought in one cart and has the metadata
// "saved_for_later": "true" in the other. That line stays in the order, with the larger quantity. The guest's email and addresses
// are not merged if the guest's payment has succeeded, is being processed, or has an unknown status.
func (s *Shopper) Merge(ctx context.Context) (*client.MergeReport, error) {
	if s.customer == "" {
		return nil, nil
	}
	s.unsealGuests()
	guests := s.cookies.activeGuests()
	if len(guests) == 0 {
		return nil, nil
	}
	// loadGuest removes the duplicate cart of a form that was submitted twice. It also deletes a buyer's details, because the
	// customer may be a different person.
	if len(guests) > 1 || guests[0].hasCheckouts() {
		if _, err := s.loadGuest(ctx); err != nil {
			return nil, err
		}
	}

	var report *client.MergeReport
	for _, g := range s.cookies.activeGuests() {
		merged, err := s.mergeGuest(ctx, g)
		switch {
		case err == nil:
			report = &merged.MergeReport
		case !isGone(err):
			return nil, err
		}

		if g.Sold {
			s.cookies.retire(g) // keep the token: the buyer needs it to read the order after returning from the provider
		} else {
			s.cookies.forget(g)
		}
	}
	return report, nil
}

// mergeGuest merges one guest cart into the customer's.
func (s *Shopper) mergeGuest(ctx context.Context, g guest) (*client.MergedCart, error) {
	before, err := s.linesBeforeMerge(ctx, g)
	if err != nil {
		return nil, err
	}

	api := forReading(s.store.backEnd.ForCustomer(s.customer)) // fail quickly: the merge delays a page, and the next request retries it
	merged, err := withContext(s.cookies.context(g.id), func(seen string) (*client.MergedCart, error) {
		body := client.CartMerge{CartID: g.id, Token: g.Token}
		if seen != "" {
			body.CartContext = &seen
		}
		return api.MergeCart(ctx, body)
	})
	if err != nil {
		return nil, err
	}
	s.cookies.saveContext(customerCart, merged.Context)
	return merged, s.keepInOrder(ctx, merged, before)
}

// LogOut deletes the cookies for the browser's carts and checkouts, so that its next user cannot see them. A customer's cart stays
// in cartd. Call LogOut on a Shopper that still has the customer's ID.
//
// LogOut first merges any remaining guest cart. If cartd is down, LogOut stops trying within three seconds, and encrypts that cart's
// cookie instead. The cart is then merged when this customer next logs in on this browser.
func (s *Shopper) LogOut(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, logoutTimeout)
	defer cancel()
	if s.customer != "" {
		_, _ = s.Merge(ctx) // a cart that was not merged is sealed
		s.sealGuests()
	}

	s.forgetUnsealed()
	s.customer, s.shown = "", formState{}
}
