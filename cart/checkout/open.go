package checkout

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// OpenRequest asks for an offer of what a client has seen of a cart.
type OpenRequest struct {
	Cart    cart.ID
	Access  cart.Access
	Context *cart.Context // required
	IfMatch []uint64      // versions, one of which the cart must have; nil: any
	Key     string        // names the opening across its retries, in this cart; empty: none
}

// Opened is the answer to an OpenRequest.
type Opened struct {
	*Checkout
	Created  bool // else the same offer was open already; a replay says what the first answer did
	Replayed bool // the key was known
}

// Open opens a checkout, or returns the one that is open for the same offer. It changes the cart only to remove sold units, or
// to update outdated prices before it returns a [ConflictError].
func (s *Service) Open(ctx context.Context, q OpenRequest) (_ Opened, err error) {
	defer s.counts.countOutcome(&err)
	opened, err := s.openOffer(ctx, q)
	if conflict, ok := errors.AsType[*ConflictError](err); ok {
		err = s.reprice(ctx, q, conflict)
	}
	if err == nil && opened.Replayed { // a key can name a checkout that another sale has overtaken since
		err = s.setSoldBy(ctx, opened.Checkout)
	}
	return opened, err
}

func (s *Service) openOffer(ctx context.Context, q OpenRequest) (Opened, error) {
	if q.Context == nil {
		return Opened{}, &cart.Error{Reason: cart.MalformedContext, Detail: "opening a checkout requires the Cart-Context of the cart that the shopper saw"}
	}
	var key Hash
	if q.Key != "" {
		key = hashOf(q.Cart, q.Key)
	}
	for {
		c, state, err := s.draft(ctx, q)
		if err != nil {
			return s.replay(ctx, key, err)
		}
		found, err := s.query(ctx, Inquiry{Key: key, Keys: c.claim.Keys, Carts: s.sources(q.Cart, state, c.CreatedAt), Now: c.CreatedAt})
		switch {
		case err != nil:
			return Opened{}, err
		case found.Earlier != nil:
			return s.opened(*found.Earlier)
		case len(found.Sales) == 0:
			// Only now, so that a known key is replayed and a conflict shows no sold units.
			if err := s.checkPrices(state, &c.Offer); err != nil {
				return Opened{}, err
			}
			c.turns = found.Turns
			return s.insert(ctx, c, key)
		}
		// The next round finds a conflict, unless all that goes was hidden by a later assignment.
		if err := s.clearSales(ctx, q.Cart, found.Sales); err != nil {
			return Opened{}, err
		}
	}
}

// draft returns the checkout that a request asks for, without its turns, and the state that it was made from.
func (s *Service) draft(ctx context.Context, q OpenRequest) (*Checkout, *cart.State, error) {
	state, err := s.carts.Read(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return nil, nil, err
	}
	if err := rules.Unmet(state, rules.Request{IfMatch: q.IfMatch}); err != nil {
		return nil, nil, err
	}
	offer, claim, err := rules.OfferOf(state, q.Context, q.Access.Trusted)
	if hasReason(err, Conflict) {
		err = &ConflictError{Err: err, Cart: state}
	}
	if err != nil {
		return nil, nil, err
	}
	now := s.now()
	head := Head{ID: ID(rules.NewID()), Cart: q.Cart, State: Open, CreatedAt: now, ExpiresAt: now.Add(s.ttl).Truncate(time.Millisecond)}
	head.Customer, _ = rules.CustomerOf(state)
	return &Checkout{Head: head, Offer: offer, claim: claim}, state, nil
}

// sources returns a cart, and the guests' carts in it that may still have a checkout which can be completed, sorted.
func (s *Service) sources(id cart.ID, state *cart.State, now time.Time) []cart.ID {
	const maxPartition = 24 * time.Hour // in which a region may not have known of the login
	carts := append(rules.Guests(state, now.Add(-maxPartition-s.ttl-LatePayment)), id)
	slices.SortFunc(carts, compareCarts)
	return carts
}

func compareCarts(a, b cart.ID) int { return bytes.Compare(a[:], b[:]) }

// replay returns the opening that a key names, whatever has become of its cart since, or else the refusal.
func (s *Service) replay(ctx context.Context, key Hash, rejection error) (Opened, error) {
	authorized := hasReason(rejection, Conflict, cart.Invalid, cart.PreconditionFailed, cart.Expired, rules.Merged)
	if key == (Hash{}) || !authorized {
		return Opened{}, rejection
	}
	switch found, err := s.query(ctx, Inquiry{Key: key, Now: s.now()}); {
	case err != nil:
		return Opened{}, err
	case found.Earlier == nil:
		return Opened{}, rejection
	default:
		return s.opened(*found.Earlier)
	}
}

func (s *Service) query(ctx context.Context, q Inquiry) (found Findings, err error) {
	if err := s.checkGate(); err != nil {
		return found, err
	}
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		found, err = s.ledger.Survey(ctx, q)
		return err
	})
	return found, err
}

// clearOf clears a cart of sales, which may be those of other carts that had the same entries.
func (s *Service) clearSales(ctx context.Context, id cart.ID, sales []Row) error {
	for _, row := range sales {
		sold, err := checkoutAt(row, s.now())
		if err != nil {
			return err
		}
		if _, err := s.carts.ClearSale(ctx, id, sold.claim); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) insert(ctx context.Context, c *Checkout, key Hash) (Opened, error) {
	o := Opening{Row: c.Row(), Digest: c.digest(), Key: key}
	var in Inserted
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		in, err = s.ledger.Insert(ctx, o)
		return err
	})
	if row, ok := s.readAfterFailure(ctx, c.ID, err); ok {
		in, err = Inserted{Row: row, Created: true}, nil
	}
	if err != nil {
		return Opened{}, err
	}
	if in.Row.ID == c.ID {
		s.counts.opened.Add(1)
	}
	return s.opened(in)
}

// digest is equal for offers of the same entries on the same terms, with no sale between them. A code or note that was written
// again makes another offer, for the sale of the first would leave it in the cart.
func (c *Checkout) digest() Hash {
	offer := c.Offer
	offer.Lines = slices.Clone(offer.Lines) // regions need not agree on their order yet
	slices.SortFunc(offer.Lines, func(a, b rules.OfferLine) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return hashOf(c.Cart, &offer, c.claim.Keys, c.claim.Terms, c.turns)
}

func (s *Service) opened(in Inserted) (Opened, error) {
	c, err := checkoutAt(in.Row, s.now())
	return Opened{Checkout: c, Created: in.Created, Replayed: in.Replayed}, err
}
