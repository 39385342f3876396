package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
)

// Get returns a checkout, or [ErrNotFound] if it does not exist or the caller may not access it. A back end that acts
// for no customer may access every checkout. Otherwise, a customer's checkout is accessible only to that customer, and
// a guest's checkout requires access to its cart, or to the customer cart that its cart was merged into.
func (s *Service) Get(ctx context.Context, id ID, a cart.Access) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, a)
	if err != nil {
		return nil, err
	}
	if err := s.setSoldBy(ctx, c); err != nil {
		return nil, err
	}
	return c, nil
}

// setSoldBy sets SoldBy on each open or expired checkout that a competing sale prevents from completing.
func (s *Service) setSoldBy(ctx context.Context, checkouts ...*Checkout) error {
	var undecided []Row
	for _, c := range checkouts {
		if !c.State.final() {
			undecided = append(undecided, c.Row())
		}
	}
	if len(undecided) == 0 {
		return nil
	}
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		soldBy, err := s.ledger.SoldBy(ctx, undecided)
		for _, c := range checkouts {
			c.SoldBy = soldBy[c.ID]
		}
		return err
	})
}

func (s *Service) get(ctx context.Context, id ID, a cart.Access) (*Checkout, error) {
	row, err := s.row(ctx, id, s.timeout)
	if err != nil {
		return nil, err
	}
	switch err := s.authorize(ctx, row.Head, a); {
	case hasReason(err, rules.NotFound, rules.CustomerErased):
		return nil, ErrNotFound
	case err != nil:
		return nil, err
	}
	c, err := checkoutAt(row, s.now())
	if err != nil {
		return nil, err
	}
	if err := s.authorizeClaimant(ctx, c, a); err != nil {
		return nil, err
	}
	return c, nil
}

// authorizeClaimant returns an error if c is of a cart that was claimed from an agent, and the caller's access may stem from
// another claim. Disconnected regions share the ledger, so the claim that this node knows need not be the one that opened c.
func (s *Service) authorizeClaimant(ctx context.Context, c *Checkout, a cart.Access) error {
	isBackEnd := a.Trusted && a.Customer == ""
	if isBackEnd {
		return nil
	}
	return s.confirmClaim(ctx, c)
}

// mayBeOfRivalClaim reports whether row is a guest's checkout that fails [Service.confirmClaim].
func (s *Service) mayBeOfRivalClaim(ctx context.Context, row Row) (bool, error) {
	if row.Customer != "" {
		return false, nil
	}
	if c, damage := row.Checkout(); damage == nil { // a damaged row must not prevent an erasure
		err := s.confirmClaim(ctx, c)
		if errors.Is(err, ErrNotFound) {
			return true, nil
		}
		return false, err
	}
	return false, nil
}

// confirmClaim returns [ErrNotFound] if c was opened under a claim, and that is not the only claim of its cart.
func (s *Service) confirmClaim(ctx context.Context, c *Checkout) error {
	if c.handoff == "" {
		return nil
	}
	state, err := s.carts.Inspect(ctx, c.Cart, trusted, nil)
	switch {
	case hasReason(err, rules.NotFound):
		return ErrNotFound
	case err != nil:
		return err
	case handoff.Contested(state), handoff.Claims(state) != c.handoff:
		return ErrNotFound
	}
	return nil
}

// authorize returns an error unless the caller may access the checkout. A back end that acts for no customer always
// may. Otherwise, a checkout that records a customer is accessible only to that customer, and a guest's checkout is
// accessible to callers that may read its cart, and to the customer into whose cart it was merged. Only the check for a
// guest's checkout loads a cart.
func (s *Service) authorize(ctx context.Context, h Head, a cart.Access) error {
	switch {
	case a.Customer == "" && a.Trusted, a.Customer != "" && a.Customer == h.Customer:
		return nil
	case h.Customer != "", a.Customer == "" && a.Token == nil:
		return rules.ErrNotFound
	}
	rejection := s.authorizeByCart(ctx, h.Cart, a)
	if a.Customer == "" || !hasReason(rejection, rules.NotFound) {
		return rejection
	}
	guest, err := s.carts.Inspect(ctx, h.Cart, trusted, nil)
	if err != nil {
		return err
	}
	into, merged := rules.MergedInto(guest)
	if !merged {
		return rejection
	}
	target, err := s.carts.Inspect(ctx, into, a, nil)
	if err != nil {
		return err
	}
	login, err := s.loginOf(ctx, target, h.Cart)
	if login.PrecedesGuestSale(h.facts()) {
		return rules.ErrNotFound
	}
	return err
}

// authorizeByCart returns an error unless the caller's credentials for a cart also grant access to its checkouts. After
// a login, the guest's own token still does, so that a payment can finish, but the tokens of reminder links do not.
func (s *Service) authorizeByCart(ctx context.Context, id rules.ID, a cart.Access) error {
	state, err := s.carts.Inspect(ctx, id, a, nil)
	if err != nil {
		return err
	}
	hasOwnToken := a.Token != nil && a.Token.Opens(state)
	if rules.KindOf(state) == rules.MergedCart && !hasOwnToken {
		return rules.ErrNotFound
	}
	return nil
}

func (s *Service) row(ctx context.Context, id ID, wait time.Duration) (row Row, err error) {
	err = s.callLedger(ctx, wait, func(ctx context.Context) error {
		row, err = s.ledger.Get(ctx, id)
		return err
	})
	return row, err
}

// readAfterFailure reads a checkout after a write failed with the reason Unavailable, to learn whether the write was
// committed. It reports false if outcome is any other result or if the read fails.
func (s *Service) readAfterFailure(ctx context.Context, id ID, outcome error) (Row, bool) {
	if !hasReason(outcome, Unavailable) {
		return Row{}, false
	}
	row, err := s.row(ctx, id, s.timeout/4)
	return row, err == nil
}

// checkoutAt decodes a row as of the given time.
func checkoutAt(row Row, now time.Time) (*Checkout, error) {
	c, err := row.Checkout()
	if err != nil {
		return nil, &rules.Error{
			Reason: Unavailable,
			Detail: "this node cannot decode the stored checkout; it is damaged or was written by a newer release",
			Err:    err,
		}
	}
	c.setHead(row.Head, now)
	return c, nil
}
