package resident

import (
	"sync"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
)

// Anyone can make a node search for an invented cart, and each search costs every other region a read of its database. A node
// therefore limits the searches that find nothing. Each scope has its own budget, so that anonymous requests cannot exhaust the
// budgets of customers or of the back end.
const (
	// maxGuestMisses is the limit per second for each of the scopes of guests.
	maxGuestMisses = 250
	// maxCustomerMisses is higher, because every new customer causes two misses.
	maxCustomerMisses = 1000
)

func maxMisses(scope source.Scope) int {
	if scope == source.ForCustomer || scope == source.ByCustomerContext {
		return maxCustomerMisses
	}
	return maxGuestMisses
}

// missBudget is a token bucket that holds the searches of one second. It is safe for concurrent use.
type missBudget struct {
	mu    sync.Mutex
	spent float64 // tokens that have not been replaced yet
	at    int64   // when spent was last updated, in elapsed nanoseconds
}

// take reports whether a search may start at the elapsed time now.
func (b *missBudget) take(now int64, perSecond int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	replaced := time.Duration(max(0, now-b.at)).Seconds() * float64(perSecond)
	b.spent = max(0, b.spent-replaced)
	b.at = max(b.at, now)
	if b.spent+1 > float64(perSecond) {
		return false
	}
	b.spent++
	return true
}

// refund returns the token of a search that has found what it was for.
func (b *missBudget) refund() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spent = max(0, b.spent-1)
}

// absenceTicks is the length of one of the two generations of absences.
const absenceTicks = 2

// absences holds the ids for which another region has recently given a definite answer. It keeps each for at most two
// generations. It is safe for concurrent use.
type absences struct {
	mu                sync.Mutex
	generation        int64
	current, previous map[rules.ID]bool
}

func (a *absences) add(id rules.ID, tick int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.expireLocked(tick)
	if a.current == nil {
		a.current = make(map[rules.ID]bool)
	}
	a.current[id] = true
}

func (a *absences) has(id rules.ID, tick int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.expireLocked(tick)
	return a.current[id] || a.previous[id]
}

func (a *absences) expireLocked(tick int64) {
	switch generation := tick / absenceTicks; {
	case generation == a.generation+1:
		a.generation, a.current, a.previous = generation, nil, a.current
	case generation > a.generation:
		a.generation, a.current, a.previous = generation, nil, nil
	}
}
