package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// customerIDs is an optional interface of [Carts], whose methods [cart.Service] documents.
type customerIDs interface {
	ErasureMarker(customer, currency string, id rules.ID) (rules.ID, bool)
	EraseCustomerWith(
		ctx context.Context, customer string, want store.Durability, erased func(context.Context, []rules.ID) (bool, error),
	) (store.Reached, error)
	Tombstones(ctx context.Context, customer string) ([]rules.ID, error)
}

// markerOf returns the erasure marker of c's cart, and false if that is a guest cart.
func (s *Service) markerOf(c *Checkout) (rules.ID, bool) {
	if carts, ok := s.carts.(customerIDs); ok && c.Customer != "" {
		return carts.ErasureMarker(c.Customer, c.Currency, c.Cart)
	}
	return rules.ID{}, false
}

var (
	errNoEraser  = &rules.Error{Reason: Unavailable, Detail: "the ledger does not support erasing single checkouts"}
	errNotClosed = &rules.Error{
		Reason: rules.Invalid, Pointer: "/erase_options",
		Detail: "the checkout can still be completed, and its order would need the options; nothing was erased, so cancel or complete it first",
	}
)

// callEraser is like callLedger, for a ledger that must be a [SelectiveEraser].
func (s *Service) callEraser(ctx context.Context, call func(context.Context, SelectiveEraser) error) error {
	l, ok := s.ledger.(SelectiveEraser)
	if !ok {
		return errNoEraser
	}
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return call(ctx, l) })
}

// EraseCheckout removes the personal data of one checkout, and returns what remains. With options, it also removes the
// options of the lines, which requires that the checkout can no longer be completed. It does not check access, and does
// not change the cart.
func (s *Service) EraseCheckout(ctx context.Context, id ID, options bool) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, trusted)
	switch {
	case err != nil:
	case options && !c.closed(s.earliestNow()):
		err = errNotClosed
	case options:
		err = s.eraseOptions(ctx, c)
	}
	if err == nil {
		err = s.eraseCheckouts(ctx, []ID{id})
	}
	if err != nil {
		return nil, err
	}
	return s.get(ctx, id, trusted)
}

func (s *Service) eraseCheckouts(ctx context.Context, ids []ID) error {
	return s.callEraser(ctx, func(ctx context.Context, l SelectiveEraser) error { return l.EraseCheckouts(ctx, ids, s.now()) })
}

// closed reports whether it is too late to complete the checkout.
func (h Head) closed(now time.Time) bool { return h.State.final() || h.tooLate(now) }

// eraseOptions removes the options of c's lines, in c and in the ledger. Those lines get new ids, because an id is a
// hash of the options.
func (s *Service) eraseOptions(ctx context.Context, c *Checkout) error {
	if !slices.ContainsFunc(c.Lines, func(l rules.OfferLine) bool { return len(l.Options) > 0 }) {
		return nil
	}
	renamed := make(map[rules.LineID]rules.LineID)
	for i := range c.Lines {
		if l := &c.Lines[i]; len(l.Options) > 0 {
			renamed[l.ID] = rules.LineID(hashOf(c.ID, i))
			l.ID, l.Options = renamed[l.ID], nil
		}
	}
	for i, a := range c.Adjustments {
		if id, ok := renamed[a.Line]; ok {
			c.Adjustments[i].Line = id
		}
	}
	c.optionsErased = true
	return s.callEraser(ctx, func(ctx context.Context, l SelectiveEraser) error { return l.EraseOptions(ctx, c.Row()) })
}

// OptionsErased reports whether the options of the row's lines were erased.
func (r Row) OptionsErased() bool {
	var extension goodsExtension
	return decode(r.Goods, new(goods), &extension) == nil && extension.OptionsErased
}

// erasePurged removes the personal data of a guest cart that the store no longer has, and reports whether the ledger
// knows that cart. It erases the checkouts one by one, and not the cart: the id may be a customer's, and be used again.
func (s *Service) erasePurged(ctx context.Context, id rules.ID) (found bool, err error) {
	all, err := s.listAll(ctx, Query{Cart: id})
	if err != nil {
		return false, err
	}
	var ids []ID
	for _, c := range all {
		if _, ofCustomer := s.markerOf(c); !ofCustomer {
			ids = append(ids, c.ID)
		}
	}
	for some := range slices.Chunk(ids, batchSize) {
		if err := s.eraseCheckouts(ctx, some); err != nil {
			return false, err
		}
	}
	err = s.callEraser(ctx, func(ctx context.Context, l SelectiveEraser) error {
		found, err = l.EraseAbandoned(ctx, id)
		return err
	})
	return found || len(ids) > 0, err
}
