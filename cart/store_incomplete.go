package cart

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"cartd/cart/rules"
)

// This file is for carts of which the store has changes, and not the beginning. In a region that is usual for a
// moment, and for longer after a crash: changes come in any order. It is damage only where nobody has the rest.

const (
	searchTicks       = 10 // of the janitor, between two searches
	maxFailedSearches = 2  // searches after which a cart is damaged: during the first its beginning may be on the way
)

// incomplete are the carts that were found so.
type incomplete struct {
	searching sync.Mutex

	mu       sync.Mutex
	searches map[rules.ID]int // that all have answered, in vain
}

func (c *incomplete) add(id rules.ID, searches int) (total int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.searches == nil {
		c.searches = make(map[rules.ID]int)
	}
	c.searches[id] += searches
	return c.searches[id]
}

func (c *incomplete) remove(id rules.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.searches, id)
}

func (c *incomplete) all() []rules.ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Keys(c.searches), compareIDs)
}

func (c *incomplete) damaged() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, searches := range c.searches {
		if searches >= maxFailedSearches {
			n++
		}
	}
	return n
}

var errNoNodeHasBase = errors.New("no other node has them")

// searchIncomplete asks all other nodes for the incomplete carts, and tells of those that none has.
func (l *loader) searchIncomplete() {
	s := l.service
	if !l.incomplete.searching.TryLock() {
		return
	}
	defer l.incomplete.searching.Unlock()
	for i, id := range l.incomplete.all() {
		if i%refreshBatch == refreshBatch-1 && !s.tasks.Sleep(refreshPause) {
			return
		}
		r, err := l.acquire(s.tasks.Context(), id, true)
		switch {
		case err == nil:
			r.mu.Unlock()
			l.incomplete.remove(id)
		case errors.Is(err, rules.ErrNotFound):
			l.incomplete.remove(id)
		case errors.Is(err, errNoNodeHasBase) && s.heardFromAll() && l.incomplete.add(id, 1) == maxFailedSearches:
			s.log.Error("a stored cart is damaged", "cart", id.String(), "error", err)
		}
	}
}

// expectsNothing reports whether all have been heard that could bring what this node lacks.
func (s *Service) heardFromAll() bool {
	regions := s.replicatorCaps.reach
	return s.quorumReachable() && s.replicator.Synced() && !s.storeCaps.Emptied() && (regions == nil || regions.ReachesAll())
}
