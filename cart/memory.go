package cart

import (
	"time"
)

// evictionSample is how many carts of a shard are looked at to find one that was not used for
// long: the choice is nearly that of a full LRU. [Redis, "Key eviction"]
const evictionSample = 8

// search is when a search for carts to evict was made: nothing has changed much since if there was
// neither a tick of the janitor, counted from 1, nor a commit.
type search struct{ tick, commits int64 }

// makeRoom evicts clean carts until the budget is kept. It reports whether it could: dirty carts
// stay.
func (s *Service) makeRoom() bool {
	if s.memory.Load() <= s.budget {
		return true
	}
	s.evicting.Lock()
	defer s.evicting.Unlock()
	now := search{s.tick.Load() + 1, s.committer.commits.Load()}
	if s.barren == now && s.memory.Load() > s.budget {
		return false // to look at all carts again for each request would cost more than it brings
	}
	for misses := 0; s.memory.Load() > s.budget; {
		sh := &s.shards[s.hand]
		s.hand = (s.hand + 1) % shards
		if s.evictOne(sh) {
			misses = 0
		} else if misses++; misses == shards {
			s.barren = now
			if s.lazy() && s.flusher.relaxed(s.elapsed()) {
				s.hurry() // what is saved can be evicted
			}
			return false
		}
	}
	return true
}

// evictOne evicts the least recently used of a sample of clean carts in the shard.
func (s *Service) evictOne(sh *shard) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	var victim *resident
	n := 0
	for _, r := range sh.carts { // in random order
		if n >= evictionSample && victim != nil {
			break
		}
		if !r.mu.TryLock() {
			continue // in use
		}
		n++
		if r.clean() && (victim == nil || r.used < victim.used) {
			if victim != nil {
				victim.mu.Unlock()
			}
			victim = r
		} else {
			r.mu.Unlock()
		}
	}
	if victim == nil {
		return false
	}
	sh.remove(victim)
	s.evictions.Add(1)
	victim.mu.Unlock()
	return true
}

// So long at a time idle carts are packed, and so long they are not then: who packs many in one go takes the processors from
// requests.
const (
	packWork = 500 * time.Microsecond
	packRest = time.Millisecond
)

// packIdle packs the carts of some shards that were not used for idleTicks, and refreshes those that the
// store has more of, or may have.
func (s *Service) packIdle(first, n int) {
	now, began := s.tick.Load(), s.elapsed()
	for i := first; i < first+n && i < shards; i++ {
		for _, r := range s.shards[i].residents() {
			if !r.mu.TryLock() {
				continue
			}
			switch {
			case r.phase == evicted:
			case r.behind() || r.freshness == unread:
				s.refresh(r)
			case r.packed == nil && r.clean() && now-r.used >= idleTicks:
				r.pack()
				s.resized(r)
			}
			r.mu.Unlock()
			if s.elapsed()-began > int64(packWork) {
				over, stop := s.scheduler.After(packRest)
				s.scheduler.Wait(over, s.running.Done(), nil)
				stop()
				began = s.elapsed()
			}
		}
	}
}
