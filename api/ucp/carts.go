package ucp

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/cart/store"
	"cartd/crdt"
)

func (s *Service) create(ctx context.Context, call *Call) (any, error) {
	q, err := parseCart(call.Body)
	if err != nil {
		return nil, err
	}
	ref := Ref{Key: rules.NewToken()}
	var targets []target
	ref.Cart, err = s.carts.CreateFrom(ctx, call.Durability, func(by rules.Editor) (rules.Outcome, error) {
		// The first token is discarded. Whoever had it could read the address that the link's recipient enters.
		empty, err := by.Create(ctx, s.currencyFor(q.Context), rules.NewToken(), nil)
		if err != nil {
			return rules.Outcome{}, err
		}
		c := &change{empty, by}
		c.write(handoff.KeyRegister, handoff.Hash(ref.Key[:]))
		targets, err = c.merge(ctx, q.Lines)
		if err == nil {
			err = refusalIfAllRejected(targets)
		}
		return c.Outcome, err
	})
	if err != nil {
		return nil, err
	}
	return s.show(ctx, call, ref, targets)
}

func refusalIfAllRejected(targets []target) error {
	var refused refusal
	for _, t := range targets {
		if t.rejection != nil {
			refused = append(refused, *t.rejection)
		}
	}
	if len(refused) == 0 || len(refused) < len(targets) {
		return nil
	}
	return refused
}

func (s *Service) get(ctx context.Context, call *Call) (any, error) {
	ref := ParseRef(call.ID)
	if _, err := s.read(ctx, ref); err != nil { // a quote may write prices, which a canceled key must not cause
		return nil, err
	}
	return s.show(ctx, call, ref, nil)
}

func (s *Service) update(ctx context.Context, call *Call) (any, error) {
	q, err := parseCart(call.Body)
	if err != nil {
		return nil, err
	}
	ref := ParseRef(call.ID)
	var targets []target
	err = s.edit(ctx, ref, call.Durability, func(c *change) error {
		replayed, err := c.recordKey(ctx, ref.Cart, call.IdempotencyKey, q.Lines)
		if err != nil {
			return err
		}
		if replayed { // the merge then only finds the rejections for the response
			c = newChange(c.by, c.State)
		}
		targets, err = c.merge(ctx, q.Lines)
		return err
	})
	if err != nil {
		return nil, err
	}
	return s.show(ctx, call, ref, targets)
}

// recordKey records an update's idempotency key, if it has one, and reports whether it was known.
//
// A retry meets another view and yields other commands, so the key cannot go with those. It goes with a command that has no effect,
// and that contains a digest of the lines.
func (c *change) recordKey(ctx context.Context, id rules.ID, key string, lines []requestedLine) (replayed bool, _ error) {
	if key == "" {
		return false, nil
	}
	digest := sha256.Sum256(encode(lines))
	noEffect := rules.RemoveCode{Code: hex.EncodeToString(digest[:16])}
	key += " agent" // the shopper's keys have no spaces, so the agent can neither block nor probe them
	return c.apply(ctx, rules.Request{Cart: id, Key: key, Steps: []rules.Step{{Command: noEffect}}})
}

// cancel closes the agent's key. It must not erase the cart, which would also erase the personal data of its paid orders.
func (s *Service) cancel(ctx context.Context, call *Call) (any, error) {
	ref := ParseRef(call.ID)
	mark := handoff.Hash([]byte(call.IdempotencyKey))
	_, err := s.carts.Edit(ctx, ref.Cart, ref.access(), call.Durability, func(by rules.Editor, from *rules.State) (rules.Outcome, error) {
		c := newChange(by, from)
		switch earlier, canceled := from.Registers.Get(handoff.CanceledRegister); {
		case !canceled:
			c.record(func(event crdt.Event, d *crdt.Delta) {
				event.Write(d, handoff.CanceledRegister, mark, false)
				event.Write(d, handoff.ViewRegister, "", true)
			})
		case earlier != mark:
			return rules.Outcome{}, rules.ErrNotFound
		}
		return c.Outcome, nil
	})
	if err != nil {
		return nil, err
	}
	state, quoted, err := s.quotes.Quote(ctx, ref.Cart, ref.access(), nil)
	if err != nil {
		return nil, err
	}
	response, _ := s.render(call, ref, state, &quoted, nil)
	return response, nil
}

// show quotes a cart, and returns the response once its view is saved. targets are those of the request, if it has changed lines.
func (s *Service) show(ctx context.Context, call *Call, ref Ref, targets []target) (any, error) {
	state, quoted, err := s.quotes.Quote(ctx, ref.Cart, ref.access(), nil)
	if err != nil {
		return nil, err
	}
	response, v := s.render(call, ref, state, &quoted, targets)
	if v.isStoredIn(state) {
		return response, nil
	}
	// Like a repricing, this write must not make a read wait for other regions.
	return response, s.edit(ctx, ref, store.Default, func(c *change) error {
		c.saveView(v)
		return nil
	})
}

// read returns the cart that ref opens.
func (s *Service) read(ctx context.Context, ref Ref) (*rules.State, error) {
	state, err := s.carts.Read(ctx, ref.Cart, ref.access(), nil)
	if err == nil && isCanceled(state) {
		return nil, rules.ErrNotFound
	}
	return state, err
}

// edit writes to the cart that ref opens. f may be called several times.
func (s *Service) edit(ctx context.Context, ref Ref, want store.Durability, f func(*change) error) error {
	_, err := s.carts.Edit(ctx, ref.Cart, ref.access(), want, func(by rules.Editor, from *rules.State) (rules.Outcome, error) {
		if isCanceled(from) {
			return rules.Outcome{}, rules.ErrNotFound
		}
		c := newChange(by, from)
		err := f(c)
		return c.Outcome, err
	})
	return err
}

func isCanceled(s *rules.State) bool {
	_, canceled := s.Registers.Get(handoff.CanceledRegister)
	return canceled
}
