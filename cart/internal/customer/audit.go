package customer

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	auditBatch = 64      // carts that are read together
	auditBytes = 1 << 20 // the size at which the store ends a batch early
)

// Audited is the result of [Manager.Audit].
type Audited struct {
	Read   int // carts and markers that were looked up in the store
	Queued int // merged carts and customer carts that may need work
}

// Audit finds the work that the review queues lack, because an earlier release wrote the carts or the ledger was
// restored. It enqueues those stored carts in (after, last] that may need a repair or an erasure, and the tombstones
// among versions.
func (m *Manager) Audit(ctx context.Context, after, last rules.ID, versions []store.StoredVersion) (result Audited, _ error) {
	candidates, err := m.o.Store.Reviewable(ctx, after, last)
	if err != nil {
		return result, err
	}
	var work [store.Queues][]rules.ID
	for ids := range slices.Chunk(candidates, auditBatch) {
		found, read, err := m.unsettled(ctx, ids)
		result.Read += read
		if err != nil {
			return result, err
		}
		work[store.CustomerQueue] = append(work[store.CustomerQueue], found...)
	}
	for _, v := range versions {
		if v.Version == store.VersionHash(v.ID, &crdt.State{Erased: true}) {
			work[store.ErasureQueue] = append(work[store.ErasureQueue], v.ID)
		}
	}
	for q, ids := range work {
		if len(ids) == 0 {
			continue
		}
		if err := m.o.Store.Enqueue(ctx, store.Queue(q), ids); err != nil {
			return result, err
		}
	}
	result.Queued = len(work[store.CustomerQueue])
	return result, nil
}

// unsettled returns those of the carts for which the store does not show that they need no work, and the number of ids
// that it looked up.
func (m *Manager) unsettled(ctx context.Context, ids []rules.ID) (found []rules.ID, read int, _ error) {
	states := make(map[rules.ID]*crdt.State)
	if err := m.loadAll(ctx, ids, states); err != nil {
		return nil, len(ids), err
	}
	read = len(ids)
	ids = slices.DeleteFunc(slices.Clone(ids), func(id rules.ID) bool { return states[id] == nil })
	var related []rules.ID
	markers, targets := make(map[rules.ID]rules.ID), make(map[rules.ID]rules.ID)
	for _, id := range ids {
		if customer, ok := rules.CustomerOf(states[id]); ok && m.o.Key != nil {
			if _, err := m.Key(); err != nil {
				return nil, read, err
			}
			if marker, ok := m.MarkerOf(customer, rules.CurrencyOf(states[id]), id); ok {
				markers[id], related = marker, append(related, marker)
			}
		}
		if into, ok := m.targetOf(states[id]); ok {
			targets[id], related = into, append(related, into)
		}
	}
	others := make(map[rules.ID]*crdt.State)
	err := m.loadAll(ctx, related, others)
	found = slices.DeleteFunc(ids, func(id rules.ID) bool {
		marker, isCustomerCart := markers[id]
		mayBeMarked := others[marker] != nil || m.o.PartialStore
		if isCustomerCart && mayBeMarked {
			return false
		}
		into, merged := targets[id]
		return !merged || isSettled(states[id], others[into])
	})
	return found, read + len(related), err
}

// loadAll adds the stored states of carts to states. The state of a missing or unusable cart is nil.
func (m *Manager) loadAll(ctx context.Context, ids []rules.ID, states map[rules.ID]*crdt.State) error {
	for len(ids) > 0 {
		some, err := m.loadFirst(ctx, ids)
		if err != nil {
			return err
		}
		for i, state := range some {
			states[ids[i]] = state
		}
		ids = ids[len(some):]
	}
	return nil
}

// loadFirst is like [store.ChangeLog.States], for any store.
func (m *Manager) loadFirst(ctx context.Context, ids []rules.ID) ([]*crdt.State, error) {
	if m.o.Log != nil {
		return m.o.Log.States(ctx, ids, auditBytes)
	}
	state, err := m.o.Store.Load(ctx, ids[0])
	unusable := errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrIncomplete) || errors.Is(err, store.ErrNewer)
	if unusable || errors.Is(err, rules.ErrNotFound) {
		err = nil
	}
	return []*crdt.State{state}, err
}
