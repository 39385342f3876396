package checkout

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// eraseOptions removes the line options of those of the checkouts that policy covers, in the ledger and in the given values.
func (s *Service) eraseOptions(ctx context.Context, checkouts []*Checkout, policy privacy.OptionsPolicy) (result privacy.Options, _ error) {
	if policy == privacy.KeepOptions {
		return result, nil
	}

	var closed []*Checkout
	var closedIDs []rules.ID
	now := s.earliestNow()
	for _, c := range checkouts {
		switch {
		case !c.HasOptions():
		case c.closed(now):
			closed = append(closed, c)
			closedIDs = append(closedIDs, rules.ID(c.ID))
		default:
			result.Kept = append(result.Kept, rules.ID(c.ID))
		}
	}

	if policy == privacy.EraseUnneededOptions {
		// A sale and its event are committed together, so a checkout that was closed before this read cannot be missed.
		undelivered, err := s.Undelivered(ctx, closedIDs)
		if err != nil {
			return result, err
		}
		result.Kept = append(result.Kept, undelivered...)
		closed = slices.DeleteFunc(closed, func(c *Checkout) bool { return slices.Contains(undelivered, rules.ID(c.ID)) })
	}

	for some := range slices.Chunk(closed, erasureBatch) {
		var rows []Row
		for _, c := range some {
			c.removeOptions()
			rows = append(rows, c.Row())
		}

		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.EraseOptions(ctx, rows...) })
		if err != nil {
			return result, err
		}
		result.Erased += len(some)
	}
	return result, nil
}

// stillStored returns those of the checkouts that an erasure has not deleted. After a failed read it assumes that the rest
// exist, because the erasure is done, and a retry would not find them.
func (s *Service) stillStored(ctx context.Context, ids []rules.ID) (found []rules.ID) {
	for i, id := range ids {
		_, err := s.row(ctx, ID(id), s.timeout)
		switch {
		case errors.Is(err, ErrNotFound):
		case err != nil:
			return append(found, ids[i:]...)
		default:
			found = append(found, id)
		}
	}
	return found
}

// closed reports whether it is too late to complete the checkout, except with a managed attempt that has ended.
func (h Head) closed(now time.Time) bool { return h.State.final() || h.lapsed(now) }

// HasOptions reports whether any of c's lines has options.
func (c *Checkout) HasOptions() bool {
	return slices.ContainsFunc(c.Lines, func(l rules.OfferLine) bool { return len(l.Options) > 0 })
}

// removeOptions removes the options of c's lines. Those lines get new ids, because an id is a hash of the options.
func (c *Checkout) removeOptions() {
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
	for i, h := range c.Holds {
		if id, ok := renamed[h.Line]; ok {
			c.Holds[i].Line = id
		}
	}
	c.optionsErased = true
}

// OptionsErased reports whether the options of the row's lines were erased.
func (r Row) OptionsErased() bool {
	var extension goodsExtension
	return decode(r.Goods, new(goods), &extension) == nil && extension.OptionsErased
}
