package checkout

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
)

// The node that completes a checkout clears its cart, and marks the row a moment later, with others. A row that two polls in a
// row find unmarked is any node's to clear: that needs no clocks that agree.

const (
	clearers     = 16              // carts that are cleared at once
	clearTimeout = 2 * time.Second // for all of one poll; those that were tried least go first

	// A sale is overdue after so many polls, and from then on tried only once in as many.
	overduePolls = 4
	// lostAfter is when events that no node has are taken for lost. Should they come, an opening meets their keys.
	lostAfter = rules.RetryWindow
)

// clearAtOnce clears the cart of a checkout before its completion is answered, as far as that can be done.
func (s *Service) clearAfterSale(ctx context.Context, c *Checkout) {
	if done, err := s.clearCart(ctx, c); done || err != nil {
		return
	}
	// It was opened at another node, whose events may be on their way.
	if _, err := s.carts.Inspect(ctx, c.Cart, trusted, c.claim.Context()); err == nil {
		_, _ = s.clearCart(ctx, c) // a poll finds what is left
	}
}

func (s *Service) clearCart(ctx context.Context, c *Checkout) (done bool, err error) {
	if done, err = s.carts.ClearSale(ctx, c.Cart, c.claim); done {
		s.cleared.add(c.ID)
	}
	return done, err
}

// cleared are the checkouts whose rows are to be marked.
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

// mark tells the ledger which carts were cleared. After an error they are cleared once more.
func (s *Service) mark(ctx context.Context) error {
	for ids := range slices.Chunk(s.cleared.take(), batchSize) {
		if err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.MarkCleared(ctx, ids) }); err != nil {
			return err
		}
	}
	return nil
}

// uncleared is a sale that polls have found unmarked.
type uncleared struct {
	id           ID
	checkout     *Checkout // without its offer; nil until it is read
	polls, tries int
}

// clearLeft clears the carts of those unmarked sales that their own nodes have left.
func (s *Service) clearOverdue(ctx context.Context, unmarked []ID) {
	left := s.track(unmarked)
	if len(left) == 0 {
		return
	}
	slices.SortStableFunc(left, func(a, b *uncleared) int { return cmp.Compare(a.tries, b.tries) })
	ctx, cancel := s.scheduler.WithTimeout(ctx, clearTimeout)
	defer cancel()
	var taken atomic.Int64
	s.runConcurrently(min(clearers, len(left)), func(int) {
		for n := int(taken.Add(1)); n <= len(left) && ctx.Err() == nil; n = int(taken.Add(1)) {
			u := left[n-1]
			u.tries++
			if err := s.clearLate(ctx, u); err != nil && u.tries == overduePolls {
				s.log.Warn("cannot remove sold items from a cart; retrying", "checkout", u.id.String(), "error", err)
			}
		}
	})
}

// track notes which sales a poll has found unmarked, and returns those that are to be tried now.
func (s *Service) track(unmarked []ID) (left []*uncleared) {
	before := s.uncleared
	s.uncleared = make(map[ID]*uncleared, len(unmarked))
	var overdue int64
	for _, id := range unmarked {
		u := cmp.Or(before[id], &uncleared{id: id})
		s.uncleared[id] = u
		if u.polls++; u.polls > overduePolls {
			overdue++
		}
		if u.polls > 1 && (u.tries < overduePolls || u.polls%overduePolls == 0) {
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
	// After a long downtime, other nodes get their chance first.
	if err == nil && !done && u.tries > overduePolls && s.earliestNow().Sub(u.checkout.CompletedAt) > lostAfter {
		s.log.Warn("giving up on clearing a cart: the items that its checkout sold did not reach this region within 48 hours", "checkout", u.id.String())
		s.counts.neverCleared.Add(1)
		s.cleared.add(u.id)
	}
	return err
}
