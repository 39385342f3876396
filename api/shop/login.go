package shop

import (
	"context"
	"time"

	"cartd/api/client"
)

// logoutTimeout limits the merge before a logout, which must succeed while cartd is down.
const logoutTimeout = 3 * time.Second

// Merge moves the browser's guest cart into the customer's cart, and reports what came from it. It returns nil if there is nothing
// to merge.
//
// [Shopper.LogOut] and the methods that read or change the cart merge too, so call Merge only for the report, with the first shopper
// that has the customer's ID. The methods that take a checkout's ID do not merge.
//
// Quantities add up, unless one cart has a product to buy and the other has it with the metadata "saved_for_later": "true". That line
// stays in the order, with the larger quantity. The email and addresses of a guest who has paid, or may have, are left out.
func (s *Shopper) Merge(ctx context.Context) (*client.MergeReport, error) {
	if s.customer == "" {
		return nil, nil
	}
	s.unsealGuests()
	guests := s.cookies.activeGuests()
	if len(guests) == 0 {
		return nil, nil
	}
	// Loading counts a form that was submitted twice only once, and keeps a buyer's details from the customer, who may be someone else.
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
			s.cookies.retire(g) // the order stays the guest's, whose browser may still be on its way back from the provider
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

	api := forReading(s.store.backEnd.ForCustomer(s.customer)) // any page may have to wait for it, and the next one repeats it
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

// LogOut makes the browser forget its carts and checkouts, so that its next user sees none of them. A customer's cart stays in cartd.
// Call it with a shopper that still has the customer's ID.
//
// LogOut first merges a guest cart that the browser still has. If cartd is down, it gives up within three seconds, and encrypts that
// cart's cookie instead. The lines then return when this customer next logs in on this browser.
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
