package resident

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Package lease decides when a standalone node can trust its carts while other standalone nodes use its store. The functions in
// this file read the carts again when it cannot.

// stamp returns the stamp for a read of the store that is about to start.
func (t *Table) stamp() uint64 {
	if t.lease == nil {
		return 0
	}
	return t.lease.Stamp()
}

// requiredStamp returns the lowest stamp with which a cart is current for a request that has arrived by now.
func (t *Table) requiredStamp() uint64 {
	if t.lease == nil {
		return 0
	}
	return t.lease.Required()
}

// catchUpLocked makes sure that r's durable state includes everything that the store had at the stamp required. If the
// store cannot be read, a node that knows of no other carries on with its copy. It releases r.mu while it waits.
func (t *Table) catchUpLocked(ctx context.Context, r *Cart, required uint64) error {
	if r.stamp >= required {
		return nil
	}
	err := t.rereadLocked(ctx, r)
	if err == nil || t.lease.Unchallenged(r.stamp) {
		return nil
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: cannotLoad, Err: err}
}

var errBehindWrite = errors.New("cart: another node's changes follow a write that is not saved yet")

// rereadLocked joins the stored state into r, and waits until readers can see it. If the store has lost some of r's
// changes, r is saved again. It releases r.mu while it waits.
func (t *Table) rereadLocked(ctx context.Context, r *Cart) error {
	stamp, term := t.lease.Stamp(), t.lease.Term()
	trusted := term != 0 && r.stamp >= t.lease.Required()
	was := r.stored
	r.waiting++ // prevents eviction
	r.mu.Unlock()
	state, err := t.Store.Read(t.Tasks.Context(), r.id)
	r.mu.Lock()
	r.waiting--
	if freshnessAfter(err) != current {
		return err
	}
	var stored extent
	switch {
	case err == nil:
		stored = extentOf(state)
	case errors.Is(err, store.ErrNewer), t.Clock.Moment().Purged(r.latest): // neither is a loss
		r.stamp = max(r.stamp, stamp)
		return nil
	}
	r.setStoredLocked(stored, was)
	if !extentOf(r.latest).includes(stored) {
		if trusted && t.lease.Term() == term {
			t.lease.Suspect()
		}
		t.joinStateLocked(r, state, knownSafe)
	}
	if r.dirtyLocked() && r.taken == nil {
		t.saveLocked(r, required)
	}
	r.settleLocked(t.Clock.Elapsed())
	// The stored changes may be queued behind this node's own pending ones.
	visible := func() bool {
		if err != nil {
			return true
		}
		return r.durable != nil && extentOf(r.durable).includes(stored)
	}
	r.awaitLocked(ctx, t.committer.Stalled(), func() bool { return visible() || r.rejected })
	if !visible() {
		return errBehindWrite
	}
	r.stamp = max(r.stamp, stamp)
	return nil
}

// startRereadLocked starts reading r from the store in the background. After a failure, r is unread.
func (t *Table) startRereadLocked(r *Cart) {
	r.freshness = refreshing
	t.Tasks.Go(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		err := t.rereadLocked(t.Tasks.Context(), r)
		r.freshness = freshnessAfter(err)
		r.broadcastLocked()
	})
}

// confirmAdmissionLocked reports whether r's saved changes may be acknowledged, which requires that no other node hides them
// under its lease. It releases r.mu while it waits.
//
// Without the lease it also reads the cart again. Another node may have merged it during the write, and only the node
// that commits second can see both and carry the late write over.
func (t *Table) confirmAdmissionLocked(ctx context.Context, r *Cart) bool {
	if t.lease == nil {
		return true
	}
	if r.stamp >= t.lease.Required() && t.lease.Admitted() {
		return true
	}
	r.waiting++
	r.mu.Unlock()
	admitted := t.lease.AwaitAdmission(ctx)
	r.mu.Lock()
	r.waiting--
	return admitted && t.catchUpLocked(ctx, r, t.lease.Required()) == nil
}
