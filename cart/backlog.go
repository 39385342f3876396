package cart

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// ageHistogram counts dirty carts by the time at which they became dirty.
type ageHistogram struct {
	mu    sync.Mutex
	carts map[int64]int // keyed by elapsed time divided by ageStep
}

// ageStep is the resolution of an ageHistogram. A coarse step keeps the number of buckets small, since a query visits
// all of them.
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

// all summarizes all counted carts.
func (a *ageHistogram) all() commit.Backlog { return a.upTo(math.MaxInt64) }

// upTo summarizes the carts that became dirty at or before the elapsed time since.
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

// logRejected logs that the store rejected a cart, unless that was already logged.
func (s *Service) logRejected(id rules.ID, logged bool, cause error) {
	if !logged {
		s.log.Error("the store rejects a cart; keeping it in memory and retrying until the cause is fixed", "cart", id.String(), "error", cause)
	}
}

func (s *Service) logAccepted(id rules.ID) {
	s.log.Info("the store has accepted a cart that it rejected before", "cart", id.String())
}

// losses records departed peers, each of which may have been one of the few holders of unsaved changes.
type losses struct {
	mu       sync.Mutex
	byHolder map[uint64]loss // keyed by start id
}

type loss struct {
	at    int64 // in elapsed nanoseconds
	peers int   // the peer count before the loss; the peer is replaced once that many have all unsaved changes
}

// add records a loss. It forgets earlier losses that predate all changes that are still unsaved.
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

// last returns the latest loss of a peer that has not come back, or the zero loss.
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

// replaced reports whether another process has taken a lost peer's place and received all unsaved changes.
func (f *flusher) replaced(lost loss) bool {
	peers := f.service.replicatorCaps.coverage
	return peers != nil && peers.CoveredPeers() >= lost.peers
}

// underReplicated returns the number of carts with an unsaved change that too few live nodes are known to hold. Changes
// count only once they are older than giveUpAfter. There are three cases:
//
//   - All unsaved changes, while no write quorum is reachable.
//   - Changes that a lost peer may have held, until that peer is replaced.
//   - Writes that failed because no peer acknowledged them.
func (f *flusher) underReplicated() int {
	s := f.service
	if !s.mode.clustered() {
		return 0
	}
	cutoff := int64(math.MinInt64) // carts that were already dirty at this time are under-replicated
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

// overdue returns the watched changes that were still pending when giveUpAfter had passed.
func (f *flusher) overdue() []watched {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append(append([]watched(nil), f.extended...), f.abandoned...)
}

// EachLacking calls yield with payloads that include all of this node's unsaved changes, until yield returns false.
// Changes that arrive during the call may be omitted.
func (s *Service) EachLacking(yield func(id [16]byte, payload []byte) bool) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		ids := slices.Collect(maps.Keys(sh.carts))
		for id := range sh.fragments {
			if sh.carts[id] == nil {
				ids = append(ids, id)
			}
		}
		sh.mu.Unlock()
		for _, id := range ids {
			for _, payload := range sh.unsavedPayloads(id) {
				if !yield(id, payload) {
					return
				}
			}
		}
	}
}

// unsavedPayloads returns payloads that include all unsaved changes of a cart.
func (sh *shard) unsavedPayloads(id rules.ID) (payloads [][]byte) {
	r, parts := sh.unsavedParts(id)
	if r != nil {
		r.mu.Lock()
		if r.dirtyLocked() {
			payload, _ := r.wholeLocked()
			payloads = append(payloads, payload)
		}
		r.mu.Unlock()
	}
	for _, g := range parts {
		payloads = append(payloads, crdt.AppendDelta(nil, g.delta()))
	}
	return payloads
}

// TakeUp restores a payload from the spill file, in which the previous process left its unsaved changes. The changes
// count as durable, because clients may have seen them, and are saved in due course. TakeUp accepts even carts that
// appear long expired: the clock is unverified at startup, and a purge deletes them if it was right.
//
// The payload must have passed a checksum, so a decoding error wraps [store.ErrNewer].
func (s *Service) TakeUp(id [16]byte, payload []byte) error {
	d, err := crdt.DecodeDelta(payload)
	if err != nil {
		return fmt.Errorf("%w: cannot decode a change of cart %v: %w", store.ErrNewer, rules.ID(id), err)
	}
	if _, lacks := s.receive(0, id, d, payload, true); lacks {
		sh := s.shard(id)
		sh.mu.Lock()
		defer sh.mu.Unlock()
		sh.addFragmentLocked(id, d, payload, true, 0)
	}
	return nil
}

// Saved reports whether this node has no unsaved changes of a cart.
func (s *Service) Saved(id [16]byte) bool {
	r, parts := s.shard(id).unsavedParts(id)
	return len(parts) == 0 && (r == nil || !r.dirty())
}
