package checkout

import (
	"bytes"
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
)

// OpenRequest is a request to open a checkout for a cart as the client saw it.
type OpenRequest struct {
	Cart    rules.ID
	Access  cart.Access
	Context *rules.Context // the events that the client has seen; required
	IfMatch []uint64       // the cart must have one of these versions; nil allows any
	Key     string         // optional idempotency key, scoped to this cart

	// ExpectedTotal is the total that the shopper saw. If the shop has a quote endpoint, a shopper must send it or
	// QuoteID.
	ExpectedTotal *rules.Money
	// Adjustments and PrivateMetadata may be set only by a trusted caller. Adjustments is nil if absent, as it must be
	// if the shop has a quote endpoint.
	Adjustments     []quote.Adjustment
	PrivateMetadata []rules.Pair

	// QuoteID is the ID of the quote that the shopper saw, or empty. Unlike ExpectedTotal, it does not cover Adjustments.
	QuoteID string
	// Holds may be set only by a trusted caller. They are added to those of the catalog and the quote endpoint.
	Holds []hold.Hold
	// Selection limits the checkout to these lines, unless it is nil. It must not be empty.
	Selection []rules.LineID
}

// Opened is the result of [Service.Open].
type Opened struct {
	*Checkout
	Created  bool // false if the same offer was already open; a replay repeats the original value
	Replayed bool // the idempotency key was already known
}

// Open opens a checkout for the cart as q.Context showed it, or returns the checkout that is already open for the same
// offer and adjustments. It returns a [ConflictError] with the current cart and its quote if items were removed, sold
// or repriced since, the catalog or the shop objects to the offer, a hold does not fit, or its quote does not match
// q.QuoteID or q.ExpectedTotal. If the shop does not respond, the reason is [quote.Unavailable]. A retry with the same
// q.Key returns the earlier checkout, without calling the shop or comparing a quote. It must have the same selection.
//
// Open changes the cart only to remove sold units, or to update outdated prices before it returns a conflict.
func (s *Service) Open(ctx context.Context, q OpenRequest) (_ Opened, err error) {
	defer s.counts.countOutcome(&err)
	if q.Selection != nil && len(q.Selection) == 0 {
		return Opened{}, errEmptySelection
	}
	opening := s.quotes.Open(q.Cart, q.Access, q.Selection)
	opened, err := s.openOffer(ctx, q, opening)
	err = withReview(ctx, opening, err)
	if err != nil || !opened.Replayed {
		return opened, err
	}
	if err := s.authorizeClaimant(ctx, opened.Checkout, q.Access); err != nil {
		return Opened{}, err
	}
	if !opened.openedFor(q.Selection) {
		return Opened{}, errOtherSelection
	}
	return opened, s.setSoldBy(ctx, opened.Checkout) // another sale may have blocked the checkout since it was opened
}

func (s *Service) openOffer(ctx context.Context, q OpenRequest, opening *quote.Opening) (Opened, error) {
	if q.Context == nil {
		return Opened{}, &rules.Error{
			Reason: rules.MalformedContext,
			Detail: "opening a checkout requires the Cart-Context of the cart that the shopper saw",
		}
	}
	var key Hash
	if q.Key != "" {
		key = hashOf(q.Cart, q.Key)
	}
	for {
		d, err := s.draft(ctx, q)
		if err != nil {
			return s.replay(ctx, q.Access, key, err)
		}
		carts := s.sources(q.Cart, d.state, d.CreatedAt)
		found, err := s.query(ctx, Inquiry{Key: key, Keys: d.keysToCheck(), Carts: carts, Now: d.CreatedAt})
		switch {
		case err != nil:
			return Opened{}, err
		case found.Earlier != nil:
			return s.opened(*found.Earlier)
		case len(found.Sales) == 0:
			// Check prices last, so that a known key is still replayed and a conflict shows no sold units.
			if err := s.price(ctx, &q, d, opening); err != nil {
				return Opened{}, err
			}
			d.turns = found.Turns
			return s.insert(ctx, d, key, carts)
		}
		// Remove the sold entries and retry. The retry finds a conflict, unless a later set had superseded all of them.
		if err := s.clearSales(ctx, q.Cart, found.Sales); err != nil {
			return Opened{}, err
		}
	}
}

// draft is a checkout that is not in the ledger yet, and so has no sale numbers.
type draft struct {
	Checkout
	view  rules.View   // of the offer
	state *rules.State // the cart that the offer was made from
}

// draft reads the cart and builds the checkout for a request in memory, without contacting the ledger or the shop.
func (s *Service) draft(ctx context.Context, q OpenRequest) (*draft, error) {
	state, err := s.carts.Read(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return nil, err
	}
	if err := rules.Unmet(state, rules.Request{IfMatch: q.IfMatch}); err != nil {
		return nil, err
	}
	d := &draft{state: state, view: rules.View{Selection: q.Selection}}
	d.Selected = q.Selection != nil
	d.Offer, d.claim, err = d.view.ReadOffer(q.Cart, state, q.Context, q.Access.Trusted, s.carts.Limits())
	if hasReason(err, Conflict) {
		err = &ConflictError{Err: err, Cart: state}
	}
	if err != nil {
		return nil, err
	}
	now := s.now()
	d.Head = Head{ID: ID(rules.NewID()), Cart: q.Cart, State: Open, CreatedAt: now, ExpiresAt: now.Add(s.ttl).Truncate(time.Millisecond)}
	d.Customer, _ = rules.CustomerOf(state)
	d.handoff = handoff.Claims(state)
	d.catalogPriced = catalogPricedLines(&d.view)
	d.ShippingAddress, d.BillingAddress = ifPresent(d.view.ShippingAddress()), ifPresent(d.view.BillingAddress())
	d.country = d.Country()
	d.ShippingOption = ifPresent(d.view.ShippingOption())
	return d, nil
}

func ifPresent[T any](value T, ok bool) *T {
	if !ok {
		return nil
	}
	return new(value)
}

// sources returns the sorted ids of the carts whose checkouts compete with those of cart id: the cart itself, and the
// guest carts merged into it so recently that they may still have a pending payment.
func (s *Service) sources(id rules.ID, state *rules.State, now time.Time) []rules.ID {
	const maxPartition = 24 * time.Hour // how long a region may have been unaware of the login
	carts := append(rules.Guests(state, now.Add(-maxPartition-s.ttl-SlowPayment)), id)
	slices.SortFunc(carts, compareCarts)
	return carts
}

func compareCarts(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// replay handles a request to open a checkout that failed with rejection, in case it is a retry. If the reason of
// rejection shows that the caller may access the cart, and the ledger knows the idempotency key, replay returns the
// earlier result, however the cart has changed since. Otherwise it returns rejection, or the error of the ledger query.
func (s *Service) replay(ctx context.Context, a cart.Access, key Hash, rejection error) (Opened, error) {
	authorized := hasReason(rejection, Conflict, rules.Invalid, rules.PreconditionFailed, rules.Expired, rules.Merged)
	if key == (Hash{}) || !authorized {
		return Opened{}, rejection
	}
	found, err := s.query(ctx, Inquiry{Key: key, Now: s.now()})
	if err != nil {
		return Opened{}, err
	}
	if found.Earlier == nil {
		return Opened{}, rejection
	}
	mayBeEndedToken := a.Token != nil && hasReason(rejection, rules.Expired, rules.Merged)
	if mayBeEndedToken {
		err = s.authorizeReplay(ctx, found.Earlier.Row.Head, a)
	}
	switch {
	case hasReason(err, rules.NotFound):
		return Opened{}, rejection
	case err != nil:
		return Opened{}, err
	}
	return s.opened(*found.Earlier)
}

// authorizeReplay is like authorize, but accepts the guest's own token even if the checkout has gone to a customer.
func (s *Service) authorizeReplay(ctx context.Context, h Head, a cart.Access) error {
	err := s.authorizeByCart(ctx, h.Cart, a)
	if hasReason(err, rules.NotFound) {
		return s.authorize(ctx, h, a)
	}
	return err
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

// clearSales removes the entries of the given sales from a cart. The sales may belong to other carts that had the same
// entries.
func (s *Service) clearSales(ctx context.Context, id rules.ID, sales []Row) error {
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

// insert opens d if its holds fit. The pending attempts of carts do not count, because the shopper can cancel those.
func (s *Service) insert(ctx context.Context, d *draft, key Hash, carts []rules.ID) (Opened, error) {
	c := &d.Checkout
	o := Opening{Row: c.Row(), Digest: c.digest(), Key: key, Holds: c.Holds, Carts: carts}
	o.Marker, _ = s.markerOf(c)
	var in Inserted
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		in, err = s.ledger.Insert(ctx, o)
		return err
	})
	if row, ok := s.readAfterFailure(ctx, c.ID, err); ok {
		in, err = Inserted{Row: row, Created: true}, nil
	}
	if err != nil {
		return Opened{}, explainShortage(err, d.state)
	}
	if in.Row.ID == c.ID {
		s.counts.opened.Add(1)
	}
	return s.opened(in)
}

func (s *Service) opened(in Inserted) (Opened, error) {
	c, err := checkoutAt(in.Row, s.now())
	return Opened{Checkout: c, Created: in.Created, Replayed: in.Replayed}, err
}
