package cart

import (
	"math"
	"sync"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
)

// ages counts the carts of which the store lacks something, by when it began to.
type ageHistogram struct {
	mu    sync.Mutex
	carts map[int64]int // by that time, in elapsed ageSteps
}

// ageStep is how exact that is: a reading takes as long as there are steps.
const ageStep = int64(100 * time.Millisecond)

func (a *ageHistogram) add(since int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.carts == nil {
		a.carts = make(map[int64]int)
	}
	a.carts[since/ageStep]++
}

func (a *ageHistogram) remove(since int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if step := since / ageStep; a.carts[step] == 1 {
		delete(a.carts, step)
	} else {
		a.carts[step]--
	}
}

func (a *ageHistogram) move(from, to int64) {
	a.remove(from)
	a.add(to)
}

// all returns what is counted.
func (a *ageHistogram) all() commit.Backlog { return a.upTo(math.MaxInt64) }

// upTo returns what is counted of which the store lacks something since a time, or longer.
func (a *ageHistogram) upTo(since int64) (b commit.Backlog) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for step, carts := range a.carts {
		if step <= since/ageStep {
			b = b.Add(commit.Backlog{Carts: carts, Since: step * ageStep})
		}
	}
	return b
}

// tellRefused logs, once, that the store refuses a cart; known says that this was told.
func (s *Service) logRejected(id rules.ID, logged bool, cause error) {
	if !logged {
		s.log.Error("the store refuses a cart, which stays in memory and is offered to it again", "cart", id.String(), "error", cause)
	}
}

func (s *Service) logAccepted(id rules.ID) {
	s.log.Info("the store takes a cart that it refused before", "cart", id.String())
}

// losses are the peers that went away, and may have taken along what few other nodes hold.
type losses struct {
	mu       sync.Mutex
	byHolder map[uint64]loss // by the start id
}

type loss struct {
	at    int64 // in elapsed nanoseconds
	peers int   // that there were before: it is made good when as many have what the database lacks
}

// add notes a loss, and forgets those that nothing is left of that the store lacks.
func (l *losses) add(holder uint64, lost loss, unsaved commit.Backlog) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for h, earlier := range l.byHolder {
		if unsaved.Carts == 0 || earlier.at < unsaved.Since {
			delete(l.byHolder, h)
		}
	}
	if l.byHolder == nil {
		l.byHolder = make(map[uint64]loss)
	}
	l.byHolder[holder] = lost
}

// last returns the last loss of those that are not alive again; the zero one if there is none.
func (l *losses) last(alive func(holder uint64) bool) (last loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for h, lost := range l.byHolder {
		if !alive(h) && lost.at > last.at {
			last = lost
		}
	}
	return last
}

// madeGood reports whether another process has taken the place of a lost one, and was given what the database lacks.
func (f *flusher) replaced(lost loss) bool {
	peers := f.service.replicatorCaps.coverage
	return peers != nil && peers.CoveredPeers() >= lost.peers
}

// underReplicated returns how many carts have a write that the database lacks and that, as far as this node knows,
// too few live nodes hold: for longer than it takes to acknowledge or refuse a write. That is so of all that the
// database lacks while too few nodes are there, of what a lost node may have held until it is replaced, and of writes
// that were refused because nobody acknowledged them.
func (f *flusher) underReplicated() int {
	s := f.service
	if !s.mode.clustered() {
		return 0
	}
	cutoff := int64(math.MinInt64) // what the database lacks since then, or longer
	if s.mode.defersSaves() {
		if lost := f.losses.last(s.replicator.Alive); !f.replaced(lost) {
			cutoff = lost.at
		}
		if !s.quorumReachable() {
			cutoff = math.MaxInt64
		}
		cutoff = min(cutoff, s.clock.Elapsed()-int64(giveUpAfter))
	}
	carts := make(map[*resident]bool)
	for _, h := range f.overdue() {
		r := h.c.resident
		r.mu.Lock()
		if !h.c.durable && (r.oldest == nil || r.oldestAt/ageStep > cutoff/ageStep) {
			carts[r] = true
		}
		r.mu.Unlock()
	}
	return len(carts) + f.backlog.upTo(cutoff).Carts
}

// overdue returns the changes that were not safe in time when they were looked at last.
func (f *flusher) overdue() []watched {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append(append([]watched(nil), f.extended...), f.abandoned...)
}
