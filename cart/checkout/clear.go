package checkout

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

// The node that completes a checkout clears the cart, and shortly afterward marks the row as cleared in a batch. If two
// consecutive polls find a row unmarked, any node may clear its cart. This rule needs no synchronized clocks.

const (
	clearers     = 16              // carts cleared concurrently
	clearTimeout = 2 * time.Second // for all clearing in one poll; sales with the fewest attempts go first

	// overduePolls is the number of polls after which an uncleared sale counts as overdue in [Stats]. After that many
	// attempts to clear its cart, a sale is retried only once per that many polls.
	overduePolls = 4
	// lostAfter is how long after a sale this node stops trying to clear the cart, if the events that added the sold
	// entries have not arrived. If they arrive later, the next opening of a checkout finds that their keys are sold.
	lostAfter = rules.RetryWindow
)

// clearAfterSale makes a best-effort attempt to remove the sold entries of a completed checkout from its cart before
// Complete returns. It ignores errors, because a later poll tries again.
func (s *Service) clearAfterSale(ctx context.Context, c *Checkout) {
	done, err := s.clearCart(ctx, c)
	if done || err != nil {
		return
	}
	// The checkout was opened on another node, whose events may still be in flight. Wait for them and retry.
	if _, err := s.carts.Inspect(ctx, c.Cart, trusted, c.claim.Context()); err == nil {
		_, _ = s.clearCart(ctx, c) // on failure, a later poll clears the cart
	}
}

func (s *Service) clearCart(ctx context.Context, c *Checkout) (done bool, err error) {
	done, err = s.carts.ClearSale(ctx, c.Cart, c.claim)
	if done {
		s.cleared.add(c.ID)
	}
	return done, err
}

// cleared queues the checkouts whose sold entries were removed from their carts, or were given up as lost, but whose
// ledger rows are not marked as cleared yet.
type cleared struct {
	mu  sync.Mutex
	ids []ID
}

func (c *cleared) add(id ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ids = append(c.ids, id)
}

func (c *cleared) take() (ids []ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ids, c.ids = c.ids, nil
	return ids
}

// mark records in the ledger that the carts of the checkouts queued in s.cleared no longer need clearing. After an
// error it drops the remaining ids, and later polls clear those carts again.
func (s *Service) mark(ctx context.Context) error {
	for ids := range slices.Chunk(s.cleared.take(), batchSize) {
		if err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.MarkCleared(ctx, ids) }); err != nil {
			return err
		}
	}
	return nil
}

// uncleared tracks a sale whose cart may still contain the sold entries, because polls have found it not marked as
// cleared in the ledger.
type uncleared struct {
	id           ID
	checkout     *Checkout // nil until loaded, and then without its offer
	polls, tries int
}

// clearOverdue removes sold entries from carts if the node that completed the sale failed to. unmarked lists the sales
// that this poll found not marked as cleared. It tries those that track selects, for at most clearTimeout in total.
func (s *Service) clearOverdue(ctx context.Context, unmarked []ID) {
	left := s.track(unmarked)
	if len(left) == 0 {
		return
	}
	slices.SortStableFunc(left, func(a, b *uncleared) int { return cmp.Compare(a.tries, b.tries) })
	ctx, cancel := s.scheduler.WithTimeout(ctx, clearTimeout)
	defer cancel()
	sched.ForEach(s.scheduler, clearers, len(left), func(i int) {
		if ctx.Err() != nil {
			return
		}
		u := left[i]
		u.tries++
		err := s.clearLate(ctx, u)
		if err != nil && u.tries == overduePolls {
			s.log.Warn("cannot remove sold items from a cart; retrying", "checkout", u.id.String(), "error", err)
		}
	})
}

// track records the sales that a poll found not marked as cleared, and forgets all others. It returns those whose carts
// this node should try to clear now. A sale is due from its second consecutive poll on, and after overduePolls attempts
// only once per overduePolls polls.
func (s *Service) track(unmarked []ID) (left []*uncleared) {
	before := s.uncleared
	s.uncleared = make(map[ID]*uncleared, len(unmarked))
	var overdue int64
	for _, id := range unmarked {
		u := cmp.Or(before[id], &uncleared{id: id})
		s.uncleared[id] = u
		u.polls++
		if u.polls > overduePolls {
			overdue++
		}
		backingOff := u.tries >= overduePolls && u.polls%overduePolls != 0
		if u.polls > 1 && !backingOff {
			left = append(left, u)
		}
	}
	s.counts.uncleared.Store(overdue)
	return left
}

func (s *Service) clearLate(ctx context.Context, u *uncleared) error {
	if u.checkout == nil {
		c, err := s.get(ctx, u.id, trusted)
		if err != nil {
			return err
		}
		u.checkout = &Checkout{Head: c.Head, claim: c.claim}
	}
	done, err := s.clearCart(ctx, u.checkout)
	if done || err != nil {
		return err
	}
	// Require several attempts, so that after a long downtime other nodes can clear the cart first.
	if u.tries > overduePolls && s.earliestNow().Sub(u.checkout.CompletedAt) > lostAfter {
		s.log.Warn("giving up on clearing a cart: the items that its checkout sold did not reach this region within 48 hours; "+
			"they cannot be sold again, but check replication between regions", "checkout", u.id.String())
		s.counts.neverCleared.Add(1)
		s.cleared.add(u.id)
	}
	return nil
}
