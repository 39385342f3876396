package checkout

import (
	"context"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// PrepareErasure cancels the unpaid ones of a person's checkouts, and then removes the line options that policy covers. It must
// precede the removal of the personal data, without which a retry could not find the checkouts. It does not check access.
//
// A row that cannot be decoded counts as keeping its options, because it must not prevent the rest of an erasure.
func (s *Service) PrepareErasure(ctx context.Context, refs []Ref, policy privacy.OptionsPolicy) (result privacy.Options, _ error) {
	var damaged []rules.ID
	for some := range pagesOf(refs) {
		rows, err := s.loadRows(ctx, some)
		if err != nil {
			return result, err
		}

		var checkouts []*Checkout
		for _, row := range rows {
			c, err := checkoutAt(row, s.earliestNow())
			if err != nil {
				damaged = append(damaged, rules.ID(row.ID))
				continue
			}
			checkouts = append(checkouts, c)
		}

		if err := s.cancelUnpaid(ctx, checkouts); err != nil {
			return result, err
		}

		done, err := s.eraseOptions(ctx, checkouts, policy)
		result.Erased += done.Erased
		result.Kept = append(result.Kept, done.Kept...)
		if err != nil {
			return result, err
		}
	}

	if policy != privacy.KeepOptions {
		result.Kept = append(result.Kept, damaged...)
	}
	return result, nil
}

// cancelUnpaid cancels those of the checkouts that could still be completed and have no pending attempt, and updates the given
// values. Their orders would have no address.
func (s *Service) cancelUnpaid(ctx context.Context, checkouts []*Checkout) error {
	now := s.earliestNow()
	unpaid := make(map[ID]*Checkout)
	var ids []ID
	for _, c := range checkouts {
		if !c.closed(now) && !c.Pending(now) {
			unpaid[c.ID] = c
			ids = append(ids, c.ID)
		}
	}

	for some := range slices.Chunk(ids, erasureBatch) {
		var heads []Head
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
			heads, err = s.ledger.CancelUnpaid(ctx, some, now)
			return err
		})
		if err != nil {
			return err
		}

		for _, head := range heads {
			unpaid[head.ID].setHead(head, now)
			if head.State == Cancelled {
				s.counts.cancelled.Add(1)
			}
		}
	}
	return nil
}
