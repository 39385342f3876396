package shop

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"cartd/api/client"
)

// ledgerTimeout limits the lookup of a guest's checkouts, so that the cart stays usable while the ledger is down.
const ledgerTimeout = 2 * time.Second

// noticeSales checks the guest's checkouts for a sale. A sale leaves the buyer's email and addresses in the cart, and the next user
// of the browser must not see them. If the guest has bought everything, noticeSales retires the cart and returns nil. If lines
// remain, it deletes those details. If the cart has changed elsewhere and a checkout cannot be read, it hides them meanwhile.
func (s *Shopper) noticeSales(ctx context.Context, g guest, own *ownCart) (*ownCart, error) {
	if len(own.LineItems) == 0 && len(g.Whole) > 0 {
		checkouts, unknown, err := readCheckouts(ctx, own, g.Whole)
		if err != nil {
			return nil, err
		}
		isCompleted := func(c *client.Checkout) bool { return c.State == client.CheckoutStateCompleted }
		if len(unknown) > 0 || slices.ContainsFunc(checkouts, isCompleted) { // retiring an empty cart loses no lines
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
	s.hidesDetails = !isMerging && len(undecided) > 0 && own.Context != s.cookies.context(own.contextID)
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

// conceal returns cart without the details that may be those of an earlier buyer.
func (s *Shopper) conceal(cart *client.Cart) *client.Cart {
	if !s.hidesDetails {
		return cart
	}
	shown := *cart
	shown.Email, shown.Note, shown.ShippingOption, shown.ShippingAddress, shown.BillingAddress = nil, nil, nil, nil, nil
	return &shown
}

// mayBePaid reports whether a checkout's payment has succeeded, is being processed, or has an unknown status. It settles the payment
// first, because cartd learns the result only later if the guest does not return from the provider.
func mayBePaid(ctx context.Context, own *ownCart, c *client.Checkout) bool {
	if !hasPaymentInProgress(c) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()

	result, err := withoutRetries(own.api).SettleCheckout(ctx, c.ID)
	return err != nil || isSold(&result.Checkout) || result.Status == client.PaymentResultStatusProcessing
}

// withDetailsOf returns a substitute for a checkout that cannot be read. It has all of the cart's details, because the real checkout
// may have any of them.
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

// readCheckouts returns the checkouts that exist, and the IDs of the checkouts that cannot be read now. It fails only if ctx is done
// or the node is limiting requests, because neither means that the ledger is down.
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

// deleteDetails deletes the cart's details that equal those of a sale. It keeps values that differ: a payment can take days, and the
// shopper may have entered them for the next order.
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

	// The idempotency key prevents a second deletion, even if the browser never receives the cookie that records the first.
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
	if !isPartial && !g.Linked && !slices.Contains(g.Whole, checkout.ID) {
		g.Whole = latestIDs(append(g.Whole, checkout.ID))
	}
	g.Undecided = latestIDs(append(g.Undecided, checkout.ID))
	s.cookies.save(g)
}
