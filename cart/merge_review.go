package cart

import (
	"maps"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Which merged carts have changed is known in memory alone. So a node goes through those of its store when it starts or gains slots,
// and once a day. It begins with the latest, which are those that a crash has interrupted.

const (
	reviewEvery = 24 * time.Hour
	reviewPage  = 100
	reviewPause = 100 * time.Millisecond
	// reviewBacklog is how many carts may wait to be looked at before a review adds more.
	reviewBacklog = 10_000
)

// reviewing reviews the merged carts of a store until the Service is closed.
func (s *Service) reviewing(lister store.Lister) {
	for !s.tasks.Stopping() {
		gained := s.gains.Next()
		if s.placed.Load() {
			s.review(lister, gained)
		}
		s.tasks.SleepUnless(gained, reviewEvery)
	}
}

// review goes through all merged carts, unless it has become outdated before.
func (s *Service) review(lister store.Lister, outdated <-chan struct{}) {
	q := store.Query{Kind: rules.MergedCart, NewestFirst: true, Limit: reviewPage}
	for wait := reviewPause; s.tasks.Sleep(wait) && !sched.Closed(outdated); {
		if wait = rejoinTurn; s.rejoins.len() > reviewBacklog {
			continue
		}
		next, err := s.reviewPage(lister, q)
		if err != nil { // the store tells of its faults
			continue
		}
		if q.After, wait = next, reviewPause; next == nil {
			return
		}
	}
}

func (s *Service) reviewPage(lister store.Lister, q store.Query) (*store.Position, error) {
	ctx, cancel := s.scheduler.WithTimeout(s.tasks.Context(), time.Minute)
	defer cancel()
	page, next, err := lister.List(ctx, q)
	for _, guest := range page {
		sh := s.shard(guest.ID)
		if !sh.owns(guest.ID) {
			continue
		}
		sh.noteMerged(guest.ID, guest.State)
		into, _ := rules.MergedInto(guest.State)
		// Nearly all are in order, and are not to push others out of memory.
		if hers, err := s.store.Load(ctx, into); err != nil || !rules.Holds(hers, guest.State) || sh.keeps(guest.ID) {
			s.rejoinAfter(guest.ID, rejoinDelay)
		}
	}
	return next, err
}

// noteMerged remembers that a cart is merged: a change that comes for it while it is not in memory does not tell.
func (sh *shard) noteMerged(id rules.ID, state *crdt.State) {
	if sh.service.replicator == nil {
		return
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.merged == nil {
		sh.merged = make(map[rules.ID]crdt.Timestamp)
	}
	sh.merged[id] = state.Lifetime.Expires
}

// forgetMerged forgets the merged carts that are purged.
func (s *Service) forgetMerged(expiredBefore crdt.Timestamp) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		maps.DeleteFunc(sh.merged, func(_ rules.ID, expires crdt.Timestamp) bool { return expires < expiredBefore })
		sh.mu.Unlock()
	}
}
