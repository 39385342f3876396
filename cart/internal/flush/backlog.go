package flush

import (
	"math"
	"sync"
	"time"

	"cartd/cart/internal/commit"
)

// Ages counts dirty carts by the time at which they became dirty.
type Ages struct {
	mu    sync.Mutex
	carts map[int64]int // keyed by elapsed time divided by AgeStep
}

// AgeStep is the resolution of Ages. A coarse step keeps the number of buckets small, since a query visits
// all of them.
const AgeStep = int64(100 * time.Millisecond)

// Add counts a cart that became dirty at since.
func (a *Ages) Add(since int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.carts == nil {
		a.carts = make(map[int64]int)
	}
	a.carts[since/AgeStep]++
}

// Remove undoes Add.
func (a *Ages) Remove(since int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if step := since / AgeStep; a.carts[step] == 1 {
		delete(a.carts, step)
	} else {
		a.carts[step]--
	}
}

// Move changes the time at which a cart became dirty.
func (a *Ages) Move(from, to int64) {
	a.Remove(from)
	a.Add(to)
}

// Empty reports whether no cart is counted. Unlike All, it takes constant time.
func (a *Ages) Empty() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.carts) == 0
}

// All summarizes all counted carts.
func (a *Ages) All() commit.Backlog { return a.UpTo(math.MaxInt64) }

// UpTo summarizes the carts that became dirty at or before the elapsed time since.
func (a *Ages) UpTo(since int64) (b commit.Backlog) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for step, carts := range a.carts {
		if step <= since/AgeStep {
			b = b.Add(commit.Backlog{Carts: carts, Since: step * AgeStep})
		}
	}
	return b
}

// Losses records departed peers, each of which may have been one of the few holders of unsaved changes.
type Losses struct {
	mu       sync.Mutex
	byHolder map[uint64]Loss // keyed by start id
}

// Loss is the departure of a peer.
type Loss struct {
	At    int64
	Peers int // the peer count before the loss; the peer is replaced once that many have all unsaved changes
}

// Add records a loss. It forgets earlier losses that predate all changes that are still unsaved.
func (l *Losses) Add(holder uint64, lost Loss, unsaved commit.Backlog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for h, earlier := range l.byHolder {
		if unsaved.Carts == 0 || earlier.At < unsaved.Since {
			delete(l.byHolder, h)
		}
	}
	if l.byHolder == nil {
		l.byHolder = make(map[uint64]Loss)
	}
	l.byHolder[holder] = lost
}

// Last returns the latest loss of a peer that has not come back, or the zero Loss.
func (l *Losses) Last(alive func(holder uint64) bool) (last Loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for h, lost := range l.byHolder {
		if !alive(h) && lost.At > last.At {
			last = lost
		}
	}
	return last
}
