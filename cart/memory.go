package cart

import (
	"sync"
	"sync/atomic"

	"cartd/cart/rules"
)

// evictionSample is how many carts of a shard are looked at to find one that was not used for
// long: the choice is nearly that of a full LRU. [Redis, "Key eviction"]
const evictionSample = 8

// search is when a search for carts to evict was made: nothing has changed much since if there was
// neither a tick of the janitor, counted from 1, nor a commit.
type evictionEpoch struct{ tick, commits int64 }

// memory accounts for the carts in memory, and evicts clean ones to stay within the budget.
type memory struct {
	service   *Service
	budget    int64        // in bytes
	used      atomic.Int64 // estimated bytes of resident carts and fragments
	residents atomic.Int64
	awake     atomic.Int64 // resident carts that are not idle

	mu          sync.Mutex    // held while evicting; guards the fields below
	hand        int           // the shard to search next
	lastFailure evictionEpoch // the last search that found nothing to evict
}

// makeRoom evicts clean carts until the budget is kept. It reports whether it could: dirty carts
// stay.
func (m *memory) trim() bool {
	s := m.service
	if m.used.Load() <= m.budget {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := evictionEpoch{s.janitor.tick.Load() + 1, s.counters.commits.Load()}
	if m.lastFailure == now && m.used.Load() > m.budget {
		return false // to look at all carts again for each request would cost more than it brings
	}
	for misses := 0; m.used.Load() > m.budget; {
		sh := &s.shards[m.hand]
		m.hand = (m.hand + 1) % shards
		if m.evictOne(sh) {
			misses = 0
		} else if misses++; misses == shards {
			m.lastFailure = now
			if s.mode.defersSaves() && s.flusher.mayExpedite(s.clock.Elapsed()) {
				s.flusher.expedite() // what is saved can be evicted
			}
			return false
		}
	}
	return true
}

// evictOne evicts a cart of the shard, if there is a clean one.
func (m *memory) evictOne(sh *shard) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.evictIdleLocked() && !sh.evictAwakeLocked() {
		return false
	}
	m.service.counters.evictions.Add(1)
	return true
}

// evictResting evicts the least recently used of the carts that have rested longest in their slots. The shard is locked.
func (sh *shard) evictIdleLocked() bool {
	var victim idleCart
	var victimID rules.ID
	for i := range sh.slots {
		if id, c, ok := sh.slots[i].idle.Oldest(); ok && (victim == nil || idleCart(c).used() < victim.used()) {
			victim, victimID = c, id
		}
	}
	if victim != nil {
		sh.removeIdleLocked(victimID, victim)
	}
	return victim != nil
}

// evictAwake evicts the least recently used of a sample of clean carts. The shard is locked.
func (sh *shard) evictAwakeLocked() bool {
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
		if r.cleanLocked() && (victim == nil || r.used < victim.used) {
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
	sh.removeLocked(victim)
	victim.mu.Unlock()
	return true
}
