package cart

import (
	"time"
)

const (
	// tick is the janitor's: in idleTicks it goes through all shards and puts those carts to rest that were not used
	// for as long, and it purges every purgeTicks.
	tick       = time.Second
	idleTicks  = 10
	purgeTicks = 3600
	// refusedTicks is how often what the store refuses is offered to it again.
	refusedTicks = 10
)

// janitor puts carts to rest that are not in use, purges those that expired long ago, and has the store scrubbed.
func (s *Service) janitor() {
	const perTick = (shards + idleTicks - 1) / idleTicks
	if store, ok := s.store.(Scrubber); ok {
		s.background(func() { s.scrubbing(store) })
	}
	if store, ok := s.store.(Lister); ok {
		s.background(func() { s.reviewing(store) })
	}
	for {
		over, stop := s.scheduler.After(tick)
		s.scheduler.Wait(over, s.running.Done(), nil)
		stop()
		if s.running.Err() != nil {
			return
		}
		now := s.tick.Add(1)
		for i := range s.shards {
			s.shards[i].age(now)
		}
		s.reassure()
		s.renew()
		s.makeRoom() // carts grow where they are, and when they wake
		s.restIdle(int(now%idleTicks)*perTick, perTick)
		if now%refusedTicks == 0 {
			s.committer.offerAgain()
		}
		if now%searchTicks == 0 {
			s.background(s.searchIncomplete)
		}
		if now%purgeTicks == 0 { // not at the start, when the clock may still have to be set
			s.background(s.purge)
		}
	}
}

// The janitor works and pauses by turns: many carts in one go would take the processors from requests.
const (
	janitorWork  = 500 * time.Microsecond
	janitorPause = time.Millisecond
)

// restIdle tends the carts of some shards that are awake, and compacts those that rest.
func (s *Service) restIdle(first, n int) {
	began := s.elapsed()
	pace := func() {
		if s.elapsed()-began > int64(janitorWork) {
			s.pause(janitorPause)
			began = s.elapsed()
		}
	}
	for i := first; i < first+n && i < shards; i++ {
		sh := &s.shards[i]
		for _, r := range sh.residents() {
			s.tend(r)
			pace()
		}
		for sh.compact() {
			pace()
		}
	}
}

// tend refreshes a cart that the store has more of, or may have, and puts one to rest that was not used for idleTicks.
func (s *Service) tend(r *resident) {
	if !r.mu.TryLock() {
		return
	}
	defer r.mu.Unlock()
	switch {
	case r.phase == evicted:
	case r.behind() || r.freshness == unread:
		s.refresh(r)
	case r.clean() && s.tick.Load()-r.used >= idleTicks:
		s.shard(r.id).rest(r)
	}
}
