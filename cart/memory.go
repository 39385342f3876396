package cart

import (
	"sync"
	"sync/atomic"

	"cartd/cart/rules"
)

// evictionSample is how many of a shard's carts are sampled to choose a victim. This approximates LRU closely. [Redis,
// "Key eviction"]
const evictionSample = 8

// evictionEpoch identifies a period without a janitor tick or a commit. Few carts become evictable within one. tick
// starts at 1, so the zero value matches no period.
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

// trim evicts clean carts until memory is within the budget, and reports whether it succeeded. Dirty carts are never
// evicted.
func (m *memory) trim() bool {
	s := m.service
	if m.used.Load() <= m.budget {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := evictionEpoch{s.janitor.tick.Load() + 1, s.counters.commits.Load()}
	if m.lastFailure == now && m.used.Load() > m.budget {
		return false // searching all shards again for every request would be too expensive
	}
	for misses := 0; m.used.Load() > m.budget; {
		sh := &s.shards[m.hand]
		m.hand = (m.hand + 1) % shards
		if m.evictOne(sh) {
			misses = 0
		} else if misses++; misses == shards {
			m.lastFailure = now
			if s.mode.defersSaves() && s.flusher.mayExpedite(s.clock.Elapsed()) {
				s.flusher.expedite() // saved carts can be evicted
			}
			return false
		}
	}
	return true
}

// evictOne evicts one clean cart from sh, preferring idle ones, and reports whether it found one.
func (m *memory) evictOne(sh *shard) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if !sh.evictIdleLocked() && !sh.evictAwakeLocked() {
		return false
	}
	m.service.counters.evictions.Add(1)
	return true
}

// evictIdleLocked evicts an idle cart. It takes the oldest entry of each slot's log, and evicts the least recently used
// of those.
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

// evictAwakeLocked evicts the least recently used clean cart in a sample of the awake ones.
func (sh *shard) evictAwakeLocked() bool {
	var victim *resident
	n := 0
	for _, r := range sh.carts { // map order provides the random sample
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
