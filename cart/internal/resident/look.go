package resident

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// maxLooks limits how many requests of other nodes are answered at once. Further ones would time out anyway.
const maxLooks = 1024

// Look answers another node's request for a cart in a task, and calls reply exactly once. With a shared store it does not make the
// cart resident, so that another region's outage does not displace this region's carts.
func (t *Table) Look(id [16]byte, forRemoteRegion bool, reply func(lookup.Reply)) {
	if t.looks.Add(1) > maxLooks || t.Tasks.Stopping() {
		t.looks.Add(-1)
		reply(lookup.Reply{Verdict: lookup.Unavailable})
		return
	}
	t.Tasks.Go(func() {
		defer t.looks.Add(-1)
		if t.Mode.SharesStore() {
			reply(t.lookInSharedStore(t.Tasks.Context(), id, forRemoteRegion))
		} else {
			reply(t.lookInLocalStore(t.Tasks.Context(), id))
		}
	})
}

// lookInLocalStore never gives a definite answer, because the store has only the carts that have reached this node.
func (t *Table) lookInLocalStore(ctx context.Context, id rules.ID) lookup.Reply {
	r, err := t.Acquire(ctx, id, source.StoreOnly)
	switch {
	case errors.Is(err, rules.ErrNotFound):
		return lookup.Reply{Verdict: lookup.NotFound}
	case err != nil:
		return lookup.Reply{Verdict: lookup.Unavailable}
	}
	defer r.mu.Unlock()
	return t.replyWith(r.durable)
}

// replyWith returns the reply for a cart that exists. durable is nil if none of its changes is durable yet.
func (t *Table) replyWith(durable *crdt.State) lookup.Reply {
	switch {
	case durable == nil:
		return lookup.Reply{Verdict: lookup.Unavailable}
	case t.Clock.Moment().Purged(durable):
		return lookup.Reply{Verdict: lookup.NotFound}
	}
	return lookup.Reply{Verdict: lookup.Found, Payload: statePayload(durable)}
}

func (t *Table) lookInSharedStore(ctx context.Context, id rules.ID, forRemoteRegion bool) lookup.Reply {
	sh := t.shard(id)
	r, held := sh.peekOrHeld(id) // before the read, because saved fragments are dropped
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		return t.replyWith(r.durable)
	}
	if sh.hasSavedErasure(id) {
		return t.replyWith(&crdt.State{Erased: true})
	}
	stored, verdict, fromStandby := t.readStoreOrStandby(ctx, id, forRemoteRegion)
	if verdict != lookup.Found {
		stored = new(crdt.State)
	}
	state, _ := held.safeOnly().joinToLocked(stored)
	switch {
	case !isPartial(state):
		return t.replyWith(state)
	case forRemoteRegion:
		return t.lookAtPeers(ctx, id, held, verdict, fromStandby)
	case len(held.deltas) > 0:
		return lookup.Reply{Verdict: lookup.Unavailable}
	}
	return lookup.Reply{Verdict: t.confirm(ctx, id, verdict, fromStandby)}
}

// lookAtPeers completes the answer to a remote region for a cart that this node cannot provide. verdict is that of the store.
func (t *Table) lookAtPeers(ctx context.Context, id rules.ID, held *fragments, verdict lookup.Verdict, fromStandby bool) lookup.Reply {
	reach := lookup.Holders
	withoutStore := fromStandby || verdict == lookup.NoStore
	if withoutStore {
		reach = lookup.AllPeers
	}
	peers := t.Peers.InRegion(id, reach)
	switch {
	case len(peers.States) > 0:
		state := new(crdt.State)
		for _, other := range peers.States {
			state = crdt.Join(state, other)
		}
		return t.replyWith(state)
	case len(held.deltas) > 0, verdict == lookup.Unavailable:
		return lookup.Reply{Verdict: lookup.Unavailable}
	case withoutStore: // without its primary, this region has stopped pulling from the others
		return lookup.Reply{Verdict: lookup.NoStore}
	case !t.Peers.RulesOutUnsaved(peers):
		return lookup.Reply{Verdict: lookup.NotFound}
	}
	return lookup.Reply{Verdict: t.confirm(ctx, id, verdict, fromStandby)}
}

// readStoreOrStandby reads a cart from the store or, if that fails, from a standby. It does not wait for a store that is both slow
// and failing. Nor does it wait for one that lags, except for a remote region, to which a standby gives no definite answer.
func (t *Table) readStoreOrStandby(ctx context.Context, id rules.ID, forRemoteRegion bool) (_ *crdt.State, _ lookup.Verdict, fromStandby bool) {
	pending := t.Store.LookUp(ctx, id, source.StoreAndPeers)
	bypass := t.Store.Failing()
	if !bypass && !forRemoteRegion && !pending.Done() {
		bypass = t.Store.StandbyIsFaster(ctx, id)
	}
	if pending.Done() || !bypass {
		state, err := pending.Result()
		if verdict := t.verdictOn(state, err); verdict != lookup.NoStore {
			return state, verdict, false
		}
	}
	state, err := t.Store.ReadStandby(ctx, id)
	return state, t.verdictOn(state, err), true
}

// confirm returns verdict, but replaces Absent with NotFound if the store may have lost the cart.
func (t *Table) confirm(ctx context.Context, id rules.ID, verdict lookup.Verdict, fromStandby bool) lookup.Verdict {
	if verdict != lookup.Absent {
		return verdict
	}
	if t.mayHaveLost(id) || t.Rollbacks.Recovering() {
		return lookup.NotFound
	}
	if !fromStandby && !errors.Is(t.Store.RuleOut(ctx, id), rules.ErrNotFound) {
		return lookup.NotFound
	}
	return lookup.Absent
}

// peekOrHeld is like peek. If the cart is not resident, it returns a private copy of its fragments and retained changes instead.
func (sh *shard) peekOrHeld(id rules.ID) (*Cart, *fragments) {
	if r := sh.peek(id); r != nil {
		return r, nil
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if r := sh.carts[id]; r != nil { // it has just been loaded, and has taken its fragments
		return r, nil
	}
	held := &fragments{id: id, deltas: sh.retainedPartsLocked(id)}
	if f := sh.fragments[id]; f != nil {
		held.deltas = append(held.deltas, f.deltas...)
	}
	return nil, held
}

// safeOnly returns a copy of f without the fragments that are not known to be safe.
func (f *fragments) safeOnly() *fragments {
	return &fragments{id: f.id, deltas: slices.DeleteFunc(slices.Clone(f.deltas), func(g fragment) bool { return !g.safe })}
}

// hasSavedErasure reports whether this node knows that the store has had a cart's tombstone.
func (sh *shard) hasSavedErasure(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if _, remembered := sh.erasures.Get(id); remembered {
		return true
	}
	return !sh.inMemoryLocked(id) && sh.versionLocked(id) == source.ErasedVersion(id)
}
