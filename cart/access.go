package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/customer"
	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/cart/store"
	"cartd/crdt"
)

// Access holds a caller's credentials for a cart.
type Access struct {
	Token   *rules.Token
	Ticket  *Ticket // grants access only to Follow and Resume
	Trusted bool    // grants access to any cart without a token, and may add products that are not in the catalog
	// Customer grants access to that customer's carts, including one that does not exist yet. If Customer is set,
	// Trusted no longer grants access to other carts.
	Customer string
	// Expires is when the proof of Customer, such as a JWT, stops being valid, or zero if it never does. It limits the
	// caller's tickets and sets [Follower.Deadline]. The caller must reject a proof that has already expired.
	Expires time.Time
	// AgentKey grants access to the guest cart that a shopping agent has created. The caller must show the agent only its lines.
	AgentKey *rules.Token

	follows   bool
	inspects  bool // may also access a merged or expired cart
	essential bool // may also write while memory is full; see [resident.Cart.CheckCapacity]
}

// internalAccess is used for the Service's own reads and writes.
var internalAccess = Access{Trusted: true, inspects: true, essential: true}

// grants reports whether the credentials in a are valid for the cart. It also returns the time until which they allow
// following it, which is zero if there is no limit.
func (s *Service) grants(a Access, state *crdt.State, now time.Time) (deadline time.Time, ok bool) {
	if a.Customer != "" {
		if customer, _ := rules.CustomerOf(state); customer == a.Customer {
			return time.Time{}, true
		}
	} else if a.Trusted {
		return time.Time{}, true
	}
	switch {
	case a.Token != nil && a.Token.Opens(state):
		return time.Time{}, true
	case a.AgentKey != nil:
		return time.Time{}, handoff.HasKey(state, *a.AgentKey)
	case handoff.Contested(state): // an extra token or a ticket may be that of either claimant
		return time.Time{}, false
	}
	if a.Token != nil {
		if expires, ok := a.Token.Expiry(state); ok && now.Before(expires) {
			return expires, true
		}
	}
	usesTicket := a.follows && a.Ticket != nil
	if usesTicket && a.Ticket.current(now) {
		return a.Ticket.verify(s.ticketSecrets())
	}
	return time.Time{}, false
}

// followDeadline returns the time until which a caller that has just read state may follow the cart, or zero if there is
// no limit.
func (s *Service) followDeadline(a Access, state *crdt.State) time.Time {
	now := s.env.Clock.Moment().Time
	deadline, ok := s.grants(a, state, now)
	switch {
	case !ok: // the credentials have expired since the read
		return now
	case deadline.IsZero():
		return a.Expires
	case !a.Expires.IsZero() && a.Expires.Before(deadline):
		return a.Expires
	}
	return deadline
}

// authorize returns an error if the caller may not use the cart. Only a caller with valid credentials may learn that it
// is merged or expired, so pass the error through maskAsNotFound.
func (s *Service) authorize(state *crdt.State, a Access) error {
	now, kind := s.env.Clock.Moment(), rules.KindOf(state)
	into, closed := now.Closed(state)
	_, granted := s.grants(a, state, now.Time) // checked even for a tombstone, so that the timing is the same
	claimsOwnership := a.Token != nil || a.Customer != ""
	switch {
	case state.Erased && claimsOwnership: // a tombstone does not record its owner
		return errGone
	case closed && !a.inspects && !now.Purged(state):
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

// reauthorize returns an error if state, which is newer than the one that the caller was authorized for, has a rival claim.
func (s *Service) reauthorize(state *crdt.State, a Access) error {
	if !handoff.Contested(state) {
		return nil
	}
	return s.authorize(state, a)
}

// authorizeWrite is like authorize, for a caller that is about to observe the latest state. It reports an erasure only
// once that is durable, because a client must not discard a cart that could still come back. It may wait for that.
func (s *Service) authorizeWrite(ctx context.Context, r *resident.Cart, a Access) error {
	erasurePending := r.Latest().Erased && r.Durable() != nil && !r.Durable().Erased
	if !erasurePending {
		return s.authorize(r.Latest(), a)
	}
	if err := s.authorize(r.Durable(), a); err != nil {
		return err
	}
	if _, ok := r.AwaitDurable(ctx, store.Default); !ok {
		return resident.ErrNotDurable
	}
	return rules.ErrNotFound
}

// These errors deny access to a cart that exists. They never reach a caller: maskAsNotFound translates them.
var (
	errHidden = errors.New("cart: access denied")
	errGone   = errors.New("cart: erased or purged")
)

// mergedError denies access to a merged guest cart. Like errHidden, it never reaches a caller.
type mergedError struct {
	into    rules.ID
	granted bool // the caller's credentials are valid for the guest cart
}

func (mergedError) Error() string { return "cart: merged into a customer cart" }

// visibleError translates a denial for a merged or erased cart into the error that this caller is allowed to see. It
// returns other errors unchanged.
func (s *Service) visibleError(ctx context.Context, id rules.ID, a Access, denial error) error {
	merged, isMerged := errors.AsType[mergedError](denial)
	if isMerged {
		id = merged.into
	}
	owned := false
	ended := isMerged || errors.Is(denial, errGone)
	if ended && a.Customer != "" {
		_, err := s.customers.CurrencyOf(ctx, a.Customer, id)
		owned = err == nil
		if !owned && !errors.Is(err, rules.ErrNotFound) {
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

// maskAsNotFound makes an authorization failure indistinguishable from a missing cart, both in latency and in behavior
// during outages. It does so by looking up a random id in the same slot. Conversely, acquireFor checks credentials even
// for a missing cart.
//
// In a cluster, a client that sends a context for an unknown cart is asked to retry. If the cart is known to be erased
// or purged, that client gets not-found instead.
func (s *Service) maskAsNotFound(ctx context.Context, id rules.ID, a Access, c *rules.Context, err error) error {
	err = s.visibleError(ctx, id, a, err)
	switch gone := errors.Is(err, errGone); {
	case gone && c != nil && s.env.Mode.Clustered():
		return rules.ErrNotFound
	case !gone && !errors.Is(err, errHidden):
		return err
	}
	absent := rules.NewID()
	copy(absent[:], id[:2]) // the same slot, so that the same nodes are asked
	r, err := s.awaitCart(ctx, absent, a, c)
	if err == nil {
		r.Unlock()
		err = rules.ErrNotFound
	}
	return err
}

// IssueToken adds a token to a guest cart, and returns it once that is durable. Until it expires, the token grants the
// same access as the cart's first token. Only a trusted caller may issue one, or a token could renew itself forever.
func (s *Service) IssueToken(ctx context.Context, id rules.ID, a Access, want store.Durability) (
	token rules.Token, expires time.Time, reached store.Reached, err error,
) {
	if !a.Trusted {
		return rules.Token{}, time.Time{}, store.Reached{}, rules.ErrNotFound
	}
	token = rules.NewToken()
	q := Request{Cart: id, Access: a, Durability: want}
	result, err := s.writeOrCreate(ctx, &q, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		outcome.Delta, expires, err = by.IssueToken(from, token)
		if err == nil {
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	s.countWrite(result.Reached, err)
	if err != nil {
		return rules.Token{}, time.Time{}, store.Reached{}, err
	}
	return token, expires, result.Reached, nil
}
