package cart

import (
	"context"
	"errors"
	"time"
)

// Access is what a caller shows to be let at a cart.
type Access struct {
	Token   *Token
	Ticket  *Ticket // opens the cart to Follow alone
	Trusted bool    // may have any cart, whatever the token, and add what no catalogue has

	follows bool
}

// opens reports whether what a caller shows is good for a cart.
func (s *Service) opens(a Access, state *State, now time.Time) bool {
	return a.Trusted || a.Token != nil && a.Token.Opens(state) ||
		a.follows && a.Ticket != nil && a.Ticket.current(now) && a.Ticket.signedBy(s.ticketKeys(state))
}

// admits refuses a cart that is not the caller's, and only tells whose it is that it expired.
func (s *Service) admits(state *State, a Access) error {
	now := s.moment()
	switch opens := s.opens(a, state, now.Time); { // for an erased one, too: see hide
	case state.Erased && a.Token != nil: // nothing is left to tell the right token by
		return errGone
	case !opens:
		return errHidden
	case state.Erased, now.Purged(state):
		return errGone
	}
	if now.Expired(state.Lifetime) {
		return &Error{Reason: Expired, Detail: "the cart expired at " + state.Lifetime.Expires.Time().Format(time.RFC3339)}
	}
	return nil
}

// admitsWrite is admits for who is about to observe the latest state, but that the cart was erased
// is told only once that is durable: nobody may take a cart for gone that can come back.
func (s *Service) admitsWrite(ctx context.Context, r *resident, a Access) error {
	if !r.latest.Erased || r.durable == nil || r.durable.Erased {
		return s.admits(r.latest, a)
	}
	if err := s.admits(r.durable, a); err != nil {
		return err
	}
	if !s.awaitDurable(ctx, r, Default) {
		return errNotDurable
	}
	return ErrNotFound
}

// These are the refusals of a cart that is in memory. Callers get what hide makes of them.
var (
	errHidden = errors.New("cart: there is one, and the caller is not to know")
	errGone   = errors.New("cart: it was erased, or expired long ago")
)

// hide makes the refusal of a cart that is in memory that of one that there is not, in all that could tell them apart:
// how long it takes, and what it is while the store or other nodes do not answer. So it looks for a cart that there is
// not. What the caller has shown is compared for an unknown cart, too, by acquireSeen.
//
// In a region, who has seen a cart that is not here is asked to come back for it. Who may have had one that is gone is told so
// instead.
func (s *Service) hide(ctx context.Context, id ID, a Access, c *Context, err error) error {
	switch gone := errors.Is(err, errGone); {
	case gone && c != nil && s.replicator != nil:
		return ErrNotFound
	case !gone && !errors.Is(err, errHidden):
		return err
	}
	absent := NewID()
	copy(absent[:], id[:2]) // the same nodes are asked
	r, err := s.awaitCart(ctx, absent, a, c)
	if err == nil {
		r.mu.Unlock()
		err = ErrNotFound
	}
	return err
}
