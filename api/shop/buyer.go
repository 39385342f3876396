package shop

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"cartd/api/client"
)

// ledgerTimeout limits the search for a guest's sales, because the shopper must be able to go on while the ledger is down.
const ledgerTimeout = 2 * time.Second

// noticeSales keeps a buyer's email and addresses, which a sale leaves in the cart, from the next person at the computer. If the
// guest has bought everything, the browser leaves the cart, and the result is nil. If lines remain, the details are deleted.
func (s *Shopper) noticeSales(ctx context.Context, g guest, own *ownCart) (*ownCart, error) {
	if len(own.LineItems) == 0 && len(g.Whole) > 0 {
		checkouts, unknown, err := readCheckouts(ctx, own, g.Whole)
		if err != nil {
			return nil, err
		}
		isCompleted := func(c *client.Checkout) bool { return c.State == client.CheckoutStateCompleted }
		if len(unknown) > 0 || slices.ContainsFunc(checkouts, isCompleted) { // giving up an empty cart loses no lines
			s.cookies.retire(g)
			return nil, nil
		}
	}
	if len(g.Undecided) == 0 {
		return own, nil
	}

	checkouts, undecided, err := readCheckouts(ctx, own, g.Undecided)
	if err != nil {
		return nil, err
	}
	// A merge is the last chance to delete the details, so a checkout that may have been paid then counts as a sale.
	isMerging := s.customer != ""
	if isMerging && len(undecided) > 0 {
		if err := s.deleteDetails(ctx, own, withDetailsOf(own.Cart, undecided[0])); err != nil {
			return nil, err
		}
		g.Sold = true
	}
	for _, c := range checkouts {
		switch {
		case isSold(c), isMerging && mayBePaid(ctx, own, c):
			if err := s.deleteDetails(ctx, own, c); err != nil {
				return nil, err
			}
			g.Sold = true
		case mayStillSell(c):
			undecided = append(undecided, c.ID)
		}
	}
	if isMerging || len(undecided) < len(g.Undecided) {
		g.Undecided = undecided
		s.cookies.save(g)
	}
	return own, nil
}

// mayBePaid reports whether the provider has taken a checkout's money, is processing its payment, or does not say. A guest who does not
// return from the provider leaves a payment that cartd notices only later.
func mayBePaid(ctx context.Context, own *ownCart, c *client.Checkout) bool {
	if !hasPaymentInProgress(c) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()

	result, err := withoutRetries(own.api).SettleCheckout(ctx, c.ID)
	return err != nil || isSold(&result.Checkout) || result.Status == client.PaymentResultStatusProcessing
}

// withDetailsOf stands in for a checkout that cannot be read, and so may have any of the cart's details.
func withDetailsOf(cart *client.Cart, checkoutID string) *client.Checkout {
	return &client.Checkout{
		ID: checkoutID, Email: cart.Email, Note: cart.Note, ShippingOption: cart.ShippingOption,
		ShippingAddress: cart.ShippingAddress, BillingAddress: cart.BillingAddress,
	}
}

// withoutRetries returns a copy of api that makes one attempt at each node.
func withoutRetries(api *client.BackEnd) *client.BackEnd {
	once := *api
	once.Patience = time.Nanosecond
	return &once
}

// readCheckouts returns those of a cart's checkouts that exist, and the IDs of those that cannot be read now. It fails only if the
// caller has gone or the node asks for fewer requests, which says nothing about the ledger.
func readCheckouts(ctx context.Context, own *ownCart, ids []string) (checkouts []*client.Checkout, unknown []string, err error) {
	limited, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	api := withoutRetries(own.api)

	for _, id := range ids {
		checkout, err := api.GetCheckout(limited, id)
		problem := client.ProblemTypeOf(err)
		switch {
		case err == nil:
			checkouts = append(checkouts, checkout)
		case ctx.Err() != nil, problem == client.ProblemOverloaded, problem == client.ProblemRateLimited:
			return nil, nil, err
		case !isGone(err):
			unknown = append(unknown, id)
		}
	}
	return checkouts, unknown, nil
}

// isSold reports whether a checkout's cart has had a sale, through this checkout or another.
func isSold(c *client.Checkout) bool {
	return c.State == client.CheckoutStateCompleted || c.SoldBy != nil
}

// mayStillSell reports whether a checkout's payment can begin or is in progress.
func mayStillSell(c *client.Checkout) bool {
	return c.State == client.CheckoutStateOpen || hasPaymentInProgress(c)
}

func hasPaymentInProgress(c *client.Checkout) bool {
	payment := orZero(c.Payment)
	return payment.State == client.PaymentStatePending || orZero(payment.Processing)
}

// deleteDetails deletes the details that the cart shares with a sale. Other values were entered for the next order, because a
// payment can take days.
func (s *Shopper) deleteDetails(ctx context.Context, own *ownCart, sale *client.Checkout) error {
	patch := client.CartPatch{
		Email:           deleteIfSame(own.Email, sale.Email, client.Null),
		Note:            deleteIfSame(own.Note, sale.Note, client.Null),
		ShippingOption:  deleteIfSame(own.ShippingOption, sale.ShippingOption, client.Null),
		ShippingAddress: deleteIfSame(own.ShippingAddress, sale.ShippingAddress, client.NullAddress),
		BillingAddress:  deleteIfSame(own.BillingAddress, sale.BillingAddress, client.NullAddress),
	}
	if isEmpty(patch) {
		return nil
	}

	// The key makes the deletion count once, even if the browser never receives the cookie that records it.
	key := "buyer-" + cmp.Or(orZero(sale.SoldBy), sale.ID)
	cart, err := own.api.UpdateCart(ctx, own.ID, patch, client.Seen(own.Context), withKey(key))
	if client.ProblemTypeOf(err) == client.ProblemIdempotencyKeyReused {
		return nil // some of the details were entered again after their deletion
	}
	if err != nil {
		return err
	}
	s.wrote(own, cart)
	return nil
}

// deleteIfSame returns the value of a patch's field: null if the cart and the sale have the same value, and otherwise nil.
func deleteIfSame[T any](inCart, inSale, null *T) *T {
	if inCart != nil && reflect.DeepEqual(inCart, inSale) {
		return null
	}
	return nil
}

// rememberCheckout records a guest's checkout, to recognize its sale later.
func (s *Shopper) rememberCheckout(own *ownCart, checkout *client.Checkout) {
	g, ok := s.cookies.guest(own.ID)
	if !ok || slices.Contains(g.Undecided, checkout.ID) {
		return
	}
	isLeftOut := func(line client.LineItem) bool { return !slices.Contains(checkout.LineItemIDs, line.ID) }
	isPartial := checkout.LineItemIDs != nil && slices.ContainsFunc(own.LineItems, isLeftOut)
	if !isPartial && !slices.Contains(g.Whole, checkout.ID) {
		g.Whole = latestIDs(append(g.Whole, checkout.ID))
	}
	g.Undecided = latestIDs(append(g.Undecided, checkout.ID))
	s.cookies.save(g)
}
