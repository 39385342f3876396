package resident

import (
	"context"
	"errors"
	"sync"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// A node that cannot answer from its own store asks the nearest copy that can: its memory, its peers, a standby, and then the
// other regions. Each state that it finds is joined like a durable change from a peer, and is saved when the store is back.

// outcome is the result of a search among other copies.
type outcome struct {
	found      bool // a copy had the cart, and this node now holds that state
	absent     bool // a complete copy has looked for the cart, and lacks it
	conclusive bool // that copy is current with the other regions, so their replies need not be awaited
	withheld   bool // a copy may have the cart, but cannot provide it
	unsure     bool // that is so, or a copy that may have the cart gave no answer
}

// searchWithoutStore looks for a cart that is not resident, while the shared store cannot be read.
func (t *Table) searchWithoutStore(ctx context.Context, id rules.ID, scope source.Scope) outcome {
	sh := t.shard(id)
	sh.lendRetained(id)
	near := t.searchOwnRegion(ctx, id)
	if whole, _ := sh.assemble(id); whole != nil || near.found {
		return outcome{found: true}
	}
	var far outcome
	switch {
	case scope == source.ForCustomer:
		far = t.searchRegionsForCustomer(id, near.absent)
	case scope > source.ForCustomer:
		far = t.searchRegions(id, scope, searchWait, foundAnywhere)
	}
	mayExist := far.found || far.withheld || near.unsure || t.mayHaveLost(id) || t.Rollbacks.Recovering()
	return outcome{found: far.found, absent: (near.absent || far.absent) && !mayExist}
}

// searchOwnRegion looks for a cart among the remembered erasures, at the peers and in a standby.
func (t *Table) searchOwnRegion(ctx context.Context, id rules.ID) outcome {
	if t.shard(id).hasSavedErasure(id) {
		t.adopt(id, &crdt.State{Erased: true})
		return outcome{found: true}
	}
	peers := t.Peers.InRegion(id, lookup.OwnersStores)
	if len(peers.States) > 0 {
		t.adopt(id, peers.States...)
		return outcome{found: true}
	}
	result := outcome{absent: peers.Absent, unsure: !t.Peers.RulesOutUnsaved(peers)}
	if peers.Absent {
		return result
	}
	state, err := t.Store.ReadStandby(ctx, id)
	switch verdict := t.verdictOn(state, err); verdict {
	case lookup.Found:
		t.adopt(id, state)
		return outcome{found: true}
	case lookup.Absent:
		result.absent = !peers.Filling
	case lookup.Unavailable:
		result.unsure = true
	}
	return result
}

// verdictOn classifies the result of reading a store or a standby.
func (t *Table) verdictOn(state *crdt.State, err error) lookup.Verdict {
	switch {
	case errors.Is(err, rules.ErrNotFound):
		return lookup.Absent
	case freshnessAfter(err) == unread:
		return lookup.NoStore
	case err != nil || isPartial(state):
		return lookup.Unavailable
	case t.Clock.Moment().Purged(state):
		return lookup.Absent
	}
	return lookup.Found
}

// adopt joins durable states from other copies into a cart, or keeps them as fragments if it is not resident.
func (t *Table) adopt(id rules.ID, states ...*crdt.State) {
	for _, state := range states {
		t.observer.Appeared(id, state)
		t.holdSafe(id, &crdt.Delta{State: *state}, statePayload(state))
	}
}

const (
	// searchWait is how long a search waits for other regions if this region cannot answer without them.
	searchWait = time.Second
	// quickSearchWait applies otherwise. It is shorter than the time that an owner has for a forwarded request.
	quickSearchWait = 400 * time.Millisecond
)

// searchForMissing asks the other regions for a cart that this region lacks, if the scope gives a reason to. Without a token or a
// context, the only reason is that this region is known to be behind. Otherwise, silence is no reason to doubt the store.
func (t *Table) searchForMissing(id rules.ID, scope source.Scope) outcome {
	if scope < source.ByID {
		return outcome{}
	}
	behind := len(t.Peers.RegionsBehind()) > 0
	if scope == source.ByID && !behind {
		return outcome{}
	}
	result := t.searchRegions(id, scope, quickSearchWait, foundAnywhere)
	return outcome{found: result.found, unsure: result.unsure && behind}
}

// searchRegionsForCustomer accepts the first conclusive answer. absentHere says that this region has given a definite one. A first
// write asks for the same ids several times, so an absence is remembered briefly. A cart that another region creates meanwhile
// arrives like any other change.
func (t *Table) searchRegionsForCustomer(id rules.ID, absentHere bool) outcome {
	if t.absences.has(id, t.ticks.Load()) {
		return outcome{absent: true}
	}
	wait := searchWait
	if absentHere {
		wait = quickSearchWait
	}
	result := t.searchRegions(id, source.ForCustomer, wait, func(o outcome) bool { return o.found || o.conclusive })
	mayExist := result.found || result.withheld
	if (result.absent || absentHere) && !mayExist && t.Peers.Abroad() > 0 {
		t.absences.add(id, t.ticks.Load())
	}
	return result
}

func foundAnywhere(o outcome) bool { return o.found }

// searchRegions asks all reachable regions for a cart at once. It returns when enough reports true, when all have replied, or
// after wait. It also adopts the states that arrive later.
func (t *Table) searchRegions(id rules.ID, scope source.Scope, wait time.Duration, enough func(outcome) bool) outcome {
	if t.Peers.Abroad() == 0 {
		return outcome{}
	}
	budget := &t.searchBudgets[scope]
	if !budget.take(t.Clock.Elapsed(), maxMisses(scope)) {
		t.counters.searchesRefused.Add(1)
		return outcome{unsure: true}
	}
	replies := &regionReplies{enough: enough, done: make(chan struct{})}
	asked := t.Peers.AskRegions(id, func(r lookup.Result) {
		copies := t.Peers.Decode(r)
		if len(copies.States) > 0 && !t.trim() {
			copies = source.Copies{Unavailable: true}
		}
		t.adopt(id, copies.States...)
		replies.add(copies)
	})
	replies.expect(asked)
	over, stop := t.Scheduler.After(wait)
	defer stop()
	t.Scheduler.Wait(replies.done, over, t.Tasks.Context().Done())

	result := replies.outcome()
	if result.found && enough(result) {
		budget.refund()
	}
	if result.found {
		t.counters.searchesFound.Add(1)
	} else {
		t.counters.searchesMissed.Add(1)
	}
	return result
}

// regionReplies collects the replies of a search among the regions. It is safe for concurrent use.
type regionReplies struct {
	enough func(outcome) bool
	done   chan struct{} // closed once enough is true, or no reply is outstanding

	mu          sync.Mutex
	result      outcome
	outstanding int // negative if replies have arrived before the call to expect
	closed      bool
}

func (s *regionReplies) expect(replies int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outstanding += replies
	s.closeIfDoneLocked()
}

func (s *regionReplies) add(c source.Copies) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outstanding--
	s.result.found = s.result.found || len(c.States) > 0
	s.result.absent = s.result.absent || c.Absent
	s.result.conclusive = s.result.conclusive || c.Absent && !c.Behind
	s.result.withheld = s.result.withheld || c.Unavailable
	s.result.unsure = s.result.unsure || c.Unavailable || c.Silent > 0
	s.closeIfDoneLocked()
}

func (s *regionReplies) closeIfDoneLocked() {
	done := s.outstanding == 0 || s.enough(s.result)
	if done && !s.closed {
		s.closed = true
		close(s.done)
	}
}

// outcome returns the result of the replies so far.
func (s *regionReplies) outcome() outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	result := s.result
	result.unsure = result.unsure || s.outstanding > 0
	return result
}

// startSearchLocked asks the other copies of a resident cart for changes that a client has seen. It does nothing if such a search
// is running.
func (t *Table) startSearchLocked(r *Cart) {
	if r.searching || !t.Mode.Clustered() || t.Tasks.Stopping() {
		return
	}
	r.searching = true
	withoutStore := t.Mode.SharesStore() && t.Store.Failing()
	scope, before := source.ByContext, r.latest
	if _, ok := rules.CustomerOf(before); ok {
		scope = source.ByCustomerContext
	}
	t.Tasks.Go(func() {
		if withoutStore {
			t.searchOwnRegion(t.Tasks.Context(), r.id)
		}
		result := t.searchRegions(r.id, scope, searchWait, func(outcome) bool { return false })
		r.mu.Lock()
		defer r.mu.Unlock()
		if result.found && r.latest != before {
			t.searchBudgets[scope].refund()
		}
		r.searching = false
		r.broadcastLocked()
	})
}
