package cart

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"cartd/cart/rules"
)

const (
	searchTicks       = 10 // janitor ticks between two searches for incomplete carts
	maxFailedSearches = 2  // then a cart counts as damaged; during the first search its base may still be in flight
)

// incomplete tracks the stored carts that have deltas but not their base. Changes are saved in any order, so in a
// cluster this is normal for a moment, and for longer after a crash. Such a cart is damaged only if no node has the
// rest.
type incomplete struct {
	searching sync.Mutex

	mu       sync.Mutex
	searches map[rules.ID]int // failed searches in which all nodes responded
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

// searchIncomplete asks all other nodes for each incomplete cart, and logs a cart as damaged if none has it. It does
// nothing while another search is running.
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

// heardFromAll reports whether this node is in sync with every node and region that could have changes it lacks.
func (s *Service) heardFromAll() bool {
	regions := s.replicatorCaps.reach
	return s.quorumReachable() && s.replicator.Synced() && !s.storeCaps.Emptied() && (regions == nil || regions.ReachesAll())
}
