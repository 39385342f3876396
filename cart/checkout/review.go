package checkout

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Cart operations never wait for the ledger, so the ledger may be missing information that erasures need. The store has
// that information. It queues the erased carts, and the cart service reports a customer's guests before a purge.

// AttributeGuests attributes the checkouts of guest carts to the customer into whose cart they were merged, so that
// export and erasure find them without that cart's help. It is meant for [cart.Options.ForgettingGuests].
//
// It returns the carts for which that is not enough: those of another customer, and those with a guest's checkout that
// this one may not read; see [Options.ShareGuestOrders].
func (s *Service) AttributeGuests(ctx context.Context, customerCart *rules.State, guests []rules.ID) (left []rules.ID, _ error) {
	if err := s.checkGate(); err != nil {
		return nil, err
	}
	known, err := s.known(ctx, guests)
	if err != nil {
		return nil, err
	}
	if err := s.attribute(ctx, customerCart, known); err != nil {
		return nil, err
	}
	customer, _ := rules.CustomerOf(customerCart)
	for _, id := range known {
		for row, err := range s.rows(ctx, Query{Cart: id}) {
			if err != nil {
				return nil, err
			}
			if row.Customer != customer {
				left = append(left, id)
				break
			}
		}
	}
	return left, nil
}

// attribute attributes the checkouts of guest carts, which are known to the ledger, to the owner of customerCart.
func (s *Service) attribute(ctx context.Context, customerCart *rules.State, guests []rules.ID) error {
	guests, err := s.attributable(ctx, customerCart, guests)
	if err != nil || len(guests) == 0 {
		return err
	}
	customer, _ := rules.CustomerOf(customerCart)
	return s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Attribute(ctx, customer, guests) })
}

// attributable returns the guest carts that are not kept from the owner of customerCart.
func (s *Service) attributable(ctx context.Context, customerCart *rules.State, guests []rules.ID) (own []rules.ID, _ error) {
	contested := make(map[rules.ID]bool)
	for row, err := range s.rowsOfCarts(ctx, guests) {
		if err != nil {
			return nil, err
		}
		isRival, err := s.mayBeOfRivalClaim(ctx, row)
		if err != nil {
			return nil, err
		}
		contested[row.Cart] = contested[row.Cart] || isRival
	}
	for _, id := range guests {
		login, err := s.loginOf(ctx, customerCart, id)
		if err != nil {
			return nil, err
		}
		if !login.HasGuestSale() && !contested[id] {
			own = append(own, id)
		}
	}
	return own, nil
}

// known returns the subset of carts that have data in the ledger and are not erased there. It calls [Owners.Known] in
// batches, so it accepts any number of carts.
func (s *Service) known(ctx context.Context, carts []rules.ID) (all []rules.ID, err error) {
	for some := range slices.Chunk(carts, batchSize) {
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
			found, err := s.ledger.Known(ctx, some)
			all = append(all, found...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

const (
	queueSoon     = 5 * time.Second  // the pause after a failure, and after startup so that peers can save the changes they held
	queueEvery    = 30 * time.Second // the pause after a pass that has emptied the erasure queue
	queuePageSize = 10 * batchSize
	// queueDelay separates reading entries from processing them. A request that read a cart just before it was erased
	// may still be writing to the ledger.
	queueDelay = 5 * time.Second
)

// erasureQueueJob returns the job that completes the erasures that were deferred, or that a node failed to send to the
// ledger. A deferred erasure stays in the queue, so it also survives a failover of the ledger.
func (s *Service) erasureQueueJob() job {
	return job{"erase queued carts", queueSoon, func(ctx context.Context) (failure error) {
		drained := true
		for after, more := int64(0), true; more; {
			page, err := s.carts.QueuedErasures(ctx, after, queuePageSize)
			if err != nil {
				return err
			}
			if len(page) == 0 {
				break
			}
			if !s.sleep(ctx, queueDelay) {
				return nil
			}
			more = len(page) == queuePageSize
			if more {
				after = page[len(page)-1].Key
			}
			for entries := range slices.Chunk(page, batchSize) {
				ids := make([]rules.ID, len(entries))
				for i, e := range entries {
					ids[i] = e.ID
				}
				known, err := s.known(ctx, ids)
				if err != nil {
					return err
				}
				left, err := s.eraseEach(ctx, known)
				drained = drained && len(left) == 0
				entries = slices.DeleteFunc(entries, func(e store.QueueEntry) bool { return slices.Contains(left, e.ID) })
				dequeueErr := s.carts.DequeueErasures(ctx, entries)
				failure = cmp.Or(failure, err, dequeueErr)
			}
		}
		if drained && failure == nil {
			s.sleep(ctx, queueEvery)
		}
		return failure
	}}
}

// eraseEach erases the personal data of carts from the ledger. It returns the carts for which that failed or was
// deferred, with the first error. It bisects a failed batch, so that one cart cannot block the others.
func (s *Service) eraseEach(ctx context.Context, ids []rules.ID) (left []rules.ID, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	deferred, err := s.eraseDeleted(ctx, ids)
	if err == nil {
		return deferred, nil
	}
	if len(ids) == 1 {
		return ids, err
	}
	if _, outage := s.known(ctx, ids[:1]); outage != nil {
		return ids, err
	}
	first, firstErr := s.eraseEach(ctx, ids[:len(ids)/2])
	second, secondErr := s.eraseEach(ctx, ids[len(ids)/2:])
	return slices.Concat(first, second), cmp.Or(firstErr, secondErr)
}
