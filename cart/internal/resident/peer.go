package resident

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Arguments that describe the origin of a change.
const (
	knownSafe       = true // a write quorum or a surviving store has it
	knownDurable    = true // it and all earlier changes are safe
	notKnownDurable = false
	noPeer          = 0 // in place of a start id: the sender is not a node of this region
)

// Deliver joins a peer's payload into its cart, or keeps it as a fragment if the cart is not resident. A payload is an
// encoded delta, and a whole state is a delta with an empty base.
//
// held reports that this node now has the changes, and keeps them until they are saved. lacks reports that the delta's
// base may be missing, so the peer should send the whole state. If both are false, the payload was rejected.
func (t *Table) Deliver(peer uint64, id [16]byte, payload []byte) (held, lacks bool) {
	d := t.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	return t.receive(peer, id, d, payload, notKnownDurable)
}

// Arrive is like [Table.Deliver], for a payload from a remote region. If durable is set, the changes count as durable
// here too. Otherwise this node is asked to hold them because their own region cannot.
func (t *Table) Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool) {
	d := t.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	// An event that sets no expiry, such as a repricing, is backdated and says nothing about the lag.
	if updated := d.Lifetime.Updated; updated != 0 && d.Lifetime.Expires != 0 {
		t.counters.lags.Observe(region, max(0, t.Clock.Wall().Sub(updated.Time())), t.Clock.Elapsed())
	}
	return t.receive(noPeer, id, d, payload, durable)
}

// decodePeerDelta decodes and validates a payload. If it rejects the payload, it counts the reason and returns nil.
func (t *Table) decodePeerDelta(payload []byte) *crdt.Delta {
	d, err := crdt.DecodeDelta(payload)
	switch {
	case err != nil:
		t.Peers.CountMalformed()
	case !t.Peers.Accepts(d):
	case !t.trim() && t.memory.abovePeerLimit():
		t.Peers.CountOverMemory()
	default:
		return d
	}
	return nil
}

// TakeUp restores a payload from the spill file, in which the previous process left its unsaved changes. The changes
// count as durable, because clients may have seen them, and are saved in due course. TakeUp accepts even carts that
// appear long expired: the clock is unverified at startup, and a purge deletes them if it was right.
//
// The payload must have passed a checksum, so a decoding error wraps [store.ErrNewer].
func (t *Table) TakeUp(id [16]byte, payload []byte) error {
	d, err := crdt.DecodeDelta(payload)
	if err != nil {
		return fmt.Errorf("%w: cannot decode a change of cart %v: %w", store.ErrNewer, rules.ID(id), err)
	}
	if _, lacks := t.receive(noPeer, id, d, payload, knownDurable); lacks {
		t.holdSafe(id, d, payload)
	}
	return nil
}

// holdSafe keeps the safe delta d as a fragment, and joins it if the cart is resident and has its base. Unlike receive, it does
// not confirm any pending change.
func (t *Table) holdSafe(id rules.ID, d *crdt.Delta, payload []byte) {
	sh := t.shard(id)
	sh.mu.Lock()
	sh.addFragmentLocked(id, d, payload, knownSafe, noPeer)
	sh.mu.Unlock()
	if r := sh.lock(id); r != nil {
		t.joinFragmentsLocked(r)
		r.mu.Unlock()
	}
}

// receive implements Deliver for the decoded delta d. durable reports that d is already known to be durable. peer is
// the sender's start id, or noPeer.
//
// If held is true, the sender may acknowledge the write to its client. By then d must be in a cart or a fragment, neither
// of which is evicted while it has unsaved changes.
func (t *Table) receive(peer uint64, id rules.ID, d *crdt.Delta, payload []byte, durable bool) (held, lacks bool) {
	t.observer.Appeared(id, &d.State)

	// With a tolerance of 1, the sender and this node form a write quorum.
	safe := durable || t.Peers.Tolerate <= 1
	t.storeTrusted(id) // verify the local store while the sender is still linked

	for {
		sh := t.shard(id)
		sh.mu.Lock()
		r := sh.wakeLocked(id)

		// If the cart is not resident, keep the delta as a fragment, so that the acknowledgement does not wait for the
		// store. The lookup and the insertion share the shard's lock, so a concurrent load cannot miss the fragment.
		if r == nil {
			mayHold, load := sh.screenFragmentLocked(id, d)
			if mayHold {
				sh.addFragmentLocked(id, d, payload, safe, peer)
			}
			sh.mu.Unlock()

			switch {
			case load && durable && !mayHold:
				t.preload(id, payload) // its region may fail before it can send the whole cart
			case load:
				t.preload(id, nil)
			}
			return mayHold, !mayHold
		}

		// The lock order forbids waiting for a cart under its shard's lock. If the cart is evicted in between, look it up
		// again, because later requests would not see a change to the evicted copy.
		sh.mu.Unlock()
		r.mu.Lock()
		if r.phase == evicted {
			r.mu.Unlock()
			continue
		}

		// The join also schedules a save on this node, so the change reaches the store even if its author dies.
		err := t.joinLocked(r, d, safe, peer)
		if err == nil {
			r.creditSenderLocked(peer, d)
			r.creditZoneLocked(peer, spanOf(d))
			r.savedIn = t.retention.now() // in case the store already has it
		}
		if err == nil && durable {
			r.confirmLocked(extentOf(&d.State))
		}
		r.mu.Unlock()

		switch {
		case errors.Is(err, crdt.ErrGap):
			return false, true
		case errors.Is(err, errForged):
			t.Peers.CountMalformed()
			return false, false
		case err != nil:
			t.Log.Error("cannot join a received change into its cart; rejecting the change", "cart", id.String(), "error", err)
			return false, false
		}
		return true, false
	}
}

// joinLocked joins a delta that this replica did not create into r, followed by any fragments that depended on it.
// sender is a peer's start id, or 0.
func (t *Table) joinLocked(r *Cart, d *crdt.Delta, safe bool, sender uint64) error {
	if err := t.joinOneLocked(r, d, safe, sender); err != nil {
		return err
	}
	t.joinFragmentsLocked(r)
	return nil
}

// errForged is the error for a delta that no correct node can have sent.
var errForged = errors.New("cart: the delta has events of this replica that it did not create, or too many replicas")

// joinOneLocked is like joinLocked, but leaves the fragments alone.
func (t *Table) joinOneLocked(r *Cart, d *crdt.Delta, safe bool, sender uint64) error {
	from := r.latest
	hasUnknownOwnEvents := !from.Erased && d.VV.Get(r.replica) > from.VV.Get(r.replica)
	droppedByCompaction := func() bool { return d.VV.Date(r.replica) < from.VV.Cutoff() }
	if hasUnknownOwnEvents && !droppedByCompaction() {
		return errForged
	}
	state, err := from.Apply(d)
	switch {
	case err != nil:
		return err
	case state == from:
		t.counters.duplicates.Add(1)
		return nil
	case state.VV.Exceeds(crdt.MaxReplicas): // no node could decode the result
		return errForged
	}
	c := &Change{state: state, delta: d, events: extentOf(&d.State), safe: safe}
	if sender != 0 && !safe {
		c.holders = []uint64{sender}
	}
	r.pushLocked(c)
	if !t.Mode.SharesStore() && len(d.Base) == 0 { // a peer's whole state may lack events that the store has, so save the joined one
		d = &crdt.Delta{State: *state}
	}
	t.recordChangeLocked(r, from, d)
	if !safe {
		t.queue.Watch(c)
	}
	return nil
}

// recallWait limits how long a peer's fetch waits for the local store.
const recallWait = 100 * time.Millisecond

// Recall answers a peer's fetch from memory. It returns the cart's durable state as a payload, and whether this node
// knows anything about the cart.
//
// An empty state means that the cart may exist but cannot be provided: this node has only pending changes or a part of
// it, or knows that the database was emptied, which the peer may not know yet.
func (t *Table) Recall(id [16]byte) (payload []byte, known bool) {
	sh := t.shard(id)
	r := sh.peek(id)
	switch {
	case r != nil:
	case !t.Mode.SharesStore():
		return nil, false // fragments may depend on the local store; see Reload
	case sh.hasSavedErasure(id):
		return tombstonePayload(), true
	default:
		whole, safe := sh.assemble(id)
		if !safe {
			whole = new(crdt.State)
		}
		mayExist := safe || sh.hasFragments(id) || sh.retains(id) || t.Store.Emptied()
		return statePayload(whole), mayExist
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return statePayload(r.durable), true
}

// Reload returns a function that is like [Table.Recall], but loads the cart from the local store and may therefore
// block. It returns nil if the store is shared, or is known not to have the cart.
func (t *Table) Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool)) {
	if t.Mode.SharesStore() || t.shard(id).certainlyLacks(id) {
		return nil
	}
	return func(ctx context.Context) (payload []byte, known bool) {
		ctx, cancel := t.Scheduler.WithTimeout(ctx, recallWait)
		defer cancel()
		r, err := t.Acquire(ctx, id, source.StoreOnly)
		if err != nil {
			return statePayload(nil), !errors.Is(err, rules.ErrNotFound)
		}
		defer r.mu.Unlock()
		return statePayload(r.durable), true
	}
}

// certainlyLacks reports whether a cart is neither in memory nor, according to a complete index, in the store.
func (sh *shard) certainlyLacks(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, indexed := sh.slot(id).versions.Get(id)
	return sh.indexed.has(id) && !indexed && !sh.inMemoryLocked(id)
}

// statePayload encodes a state as a payload. A nil state is encoded as the empty one.
func statePayload(s *crdt.State) []byte {
	if s == nil {
		s = new(crdt.State)
	}
	return crdt.AppendDelta(nil, &crdt.Delta{State: *s})
}
