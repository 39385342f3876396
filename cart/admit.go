package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/customer"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Access is what a caller shows to be let at a cart.
type Access struct {
	Token   *rules.Token
	Ticket  *Ticket // opens the cart to Follow alone
	Trusted bool    // may have any cart, whatever the token, and add what no catalogue has
	// Customer opens her carts, also one that there is not yet. Who is Trusted and names one may have no others.
	Customer string

	follows  bool
	inspects bool // may have it when it is merged or has expired
}

// ownAccess is that of the Service itself.
var internalAccess = Access{Trusted: true, inspects: true}

// opens reports whether what a caller shows is good for a cart.
func (s *Service) grants(a Access, state *crdt.State, now time.Time) bool {
	if a.Customer != "" {
		if customer, _ := rules.CustomerOf(state); customer == a.Customer {
			return true
		}
	} else if a.Trusted {
		return true
	}
	return a.Token != nil && a.Token.Opens(state) ||
		a.follows && a.Ticket != nil && a.Ticket.current(now) && a.Ticket.signedBy(s.ticketKeys(state))
}

// admits refuses a cart that is not the caller's, and only tells whose it is that it is merged or has expired.
func (s *Service) authorize(state *crdt.State, a Access) error {
	now, kind := s.clock.Moment(), rules.KindOf(state)
	switch granted := s.grants(a, state, now.Time); { // for an erased one, too: see hide
	case state.Erased && (a.Token != nil || a.Customer != ""): // nothing is left to tell whose it was
		return errGone
	case kind == rules.MergedCart && !a.inspects && !now.Purged(state):
		into, _ := rules.MergedInto(state)
		return mergedError{into, granted}
	case !granted:
		return errHidden
	case kind == rules.CustomerCart && a.Customer != "":
		_, err := s.customers.Key()
		return err
	case state.Erased, kind != rules.CustomerCart && now.Purged(state):
		return errGone
	case kind == rules.GuestCart && !a.inspects && now.Expired(state.Lifetime):
		return clock.ExpiredError(state.Lifetime)
	}
	return nil
}

// admitsWrite is admits for who is about to observe the latest state, but that the cart was erased
// is told only once that is durable: nobody may take a cart for gone that can come back.
func (s *Service) authorizeWriteLocked(ctx context.Context, r *resident, a Access) error {
	if !r.latest.Erased || r.durable == nil || r.durable.Erased {
		return s.authorize(r.latest, a)
	}
	if err := s.authorize(r.durable, a); err != nil {
		return err
	}
	if !s.awaitDurableLocked(ctx, r, store.Default) {
		return errNotDurable
	}
	return rules.ErrNotFound
}

// These are the refusals of a cart that is in memory. Callers get what hide makes of them.
var (
	errHidden = errors.New("cart: there is one, and the caller is not to know")
	errGone   = errors.New("cart: it was erased, or expired long ago")
)

// mergedError is one of them, too.
type mergedError struct {
	into    rules.ID
	granted bool // what the caller shows is good for the guest's cart
}

func (mergedError) Error() string { return "cart: it was merged" }

// disclose returns what a caller may know of a cart that is merged or erased, or else the refusal as it is.
func (s *Service) visibleError(ctx context.Context, id rules.ID, a Access, denial error) error {
	merged, isMerged := errors.AsType[mergedError](denial)
	if isMerged {
		id = merged.into
	}
	owned := false
	if a.Customer != "" && (isMerged || errors.Is(denial, errGone)) {
		_, err := s.customers.CurrencyOf(ctx, a.Customer, id)
		if owned = err == nil; !owned && !errors.Is(err, rules.ErrNotFound) {
			return err
		}
	}
	switch {
	case !isMerged && owned:
		return customer.ErrErased
	case !isMerged:
		return denial
	case owned, merged.granted && a.Customer == "":
		return customer.MergedError(merged.into)
	case merged.granted:
		return customer.MergedError(rules.ID{})
	}
	return errHidden
}

// hide makes the refusal of a cart that is in memory that of one that there is not, in all that could tell them apart:
// how long it takes, and what it is while the store or other nodes do not answer. So it looks for a cart that there is
// not. What the caller has shown is compared for an unknown cart, too, by acquireSeen.
//
// In a region, who has seen a cart that is not here is asked to come back for it. Who may have had one that is gone is told so
// instead.
func (s *Service) maskAsNotFound(ctx context.Context, id rules.ID, a Access, c *rules.Context, err error) error {
	err = s.visibleError(ctx, id, a, err)
	switch gone := errors.Is(err, errGone); {
	case gone && c != nil && s.mode.clustered():
		return rules.ErrNotFound
	case !gone && !errors.Is(err, errHidden):
		return err
	}
	absent := rules.NewID()
	copy(absent[:], id[:2]) // the same nodes are asked
	r, err := s.loader.awaitCart(ctx, absent, a, c)
	if err == nil {
		r.mu.Unlock()
		err = rules.ErrNotFound
	}
	return err
}
