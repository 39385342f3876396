package resident

import (
	"context"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// MaxWriters limits how many requests may queue for one cart's write lock.
const MaxWriters = 256

// WriteExclusively calls write while holding r's write lock, which is granted in FIFO order. It returns
// [rules.ErrBusy] if the queue is full or ctx ends first.
//
// The write lock is separate from the cart's lock, so that a slow edit can release the latter without letting another
// writer in. The cart's lock is released while waiting, and held when write is called.
func (r *Cart) WriteExclusively(ctx context.Context, write func() error) error {
	if err := r.beginWriteLocked(ctx); err != nil {
		return err
	}
	defer r.endWriteLocked()
	return write()
}

func (r *Cart) beginWriteLocked(ctx context.Context) error {
	if r.phase != writing {
		r.phase = writing
		return nil
	}
	if len(r.writers) == MaxWriters {
		return rules.ErrBusy
	}
	granted := make(chan struct{})
	r.writers = append(r.writers, granted)
	r.mu.Unlock()
	r.table.Scheduler.Wait(granted, ctx.Done(), nil)
	r.mu.Lock()
	if sched.Closed(granted) {
		return nil
	}
	i := slices.Index(r.writers, granted)
	r.writers = slices.Delete(r.writers, i, i+1)
	return rules.ErrBusy
}

func (r *Cart) endWriteLocked() {
	if len(r.writers) == 0 {
		r.phase = available
		return
	}
	close(r.writers[0])
	r.writers = slices.Delete(r.writers, 0, 1)
}

// Edit calls edit on the latest state, with the cart's replica id in by. It releases the cart's lock during the call, so that
// reads, commits and peers' deltas can proceed. The caller must hold the write lock.
func (r *Cart) Edit(by rules.Editor, edit func(rules.Editor, *crdt.State) (rules.Outcome, error)) (outcome rules.Outcome, _ error) {
	from := r.latest
	by.Replica = r.replica
	if by.NeedsNewReplica(from) {
		by.Replica = NewReplicaID()
	}
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		if outcome.Delta != nil {
			r.replica = by.Replica
		}
	}()
	return edit(by, from)
}

// CheckWritable is like [Table.CheckWritable]. It also fails if the cart is quarantined and only the store could make the
// write safe.
func (r *Cart) CheckWritable(want store.Durability) error {
	t := r.table
	if r.rejected {
		peersCanHold := t.Peers.QuorumReachable() || t.Peers.RegionsReachable()
		if want.NeedsDatabase() || !peersCanHold {
			return errQuarantined
		}
	}
	return t.CheckWritable(want)
}

var errQuarantined = &rules.Error{
	Reason: rules.NotDurable,
	Detail: "the store rejects this cart's contents; nothing was changed, and an operator must fix the cause",
}

// CheckWritable returns an error if neither peers nor the store could currently give a write the wanted durability.
// Call it before changing anything.
func (t *Table) CheckWritable(want store.Durability) error {
	err := t.Ready()
	if err == nil && want.NeedsDatabase() {
		err = t.committer.Unavailable()
	}
	if err != nil {
		return &rules.Error{Reason: rules.NotDurable, Detail: "this node cannot make writes durable right now; nothing was changed, so retry later", Err: err}
	}
	if want.NeedsZones() {
		return t.checkZones()
	}
	return nil
}

// Append adds the local delta d to the pending changes, and starts saving and replicating it. Applying d to base
// gave state. If base is nil, or a peer's delta has arrived since, d is applied to the latest state instead.
//
// Append does not wait. The caller must not acknowledge the change to a client until [Cart.Await] succeeds.
func (r *Cart) Append(d *crdt.Delta, base, state *crdt.State, want store.Durability) *Change {
	t := r.table
	from := r.latest
	if from != base {
		var err error
		state, err = from.Apply(d)
		if err != nil {
			panic(err) // d was made from a state that r.latest includes
		}
	}

	c := &Change{state: state, delta: d, events: extentOf(&d.State), author: true, done: make(chan struct{})}
	if state == from { // a tombstone absorbs every delta
		return c
	}

	// Later writes build on the change from here on, but readers do not see it until it is durable. A cluster on a shared
	// database only schedules the save; other nodes queue a commit now.
	r.pushLocked(c)
	t.recordChangeLocked(r, from, d)

	if t.Mode.Clustered() {
		// Commit now if the write cannot be acknowledged by peers alone.
		if want.NeedsDatabase() {
			t.saveLocked(r, required)
		} else if t.Mode.SharesStore() && !t.Peers.QuorumReachable() {
			t.saveLocked(r, tentative)
		}

		// Replicate reports no failures, so the flusher watches the change and escalates if it stays pending. If neither
		// the peers nor the database are likely to make it safe, ask other regions without that delay.
		t.queue.Watch(c)
		if !t.Peers.QuorumReachable() && !t.databaseCommitting() {
			c.askRegionsLocked()
		}

		// Queue the delta under the cart's lock, so that it follows this replica's previous delta, on which it builds.
		held := r.onHeld(c.serial, c.serial, r.zoneEventsLocked(d, want))
		t.Peers.Replicate(r.id, crdt.AppendDelta(make([]byte, 0, 96), d), held)
		r.expectInOtherZoneLocked(d, want)
	}
	return c
}

// Erase is like [Cart.Append] for the cart's tombstone.
func (r *Cart) Erase(want store.Durability) *Change {
	if r.rejected { // the store may accept the tombstone, although it rejected the contents
		r.table.committer.RetryQuarantined()
	}
	erased := crdt.State{Erased: true}
	return r.Append(&crdt.Delta{State: erased}, r.latest, &erased, want)
}

// ErrNotDurable is the error for a write that was not acknowledged in time.
var ErrNotDurable = &rules.Error{Reason: rules.NotDurable, Detail: "the write is not durable yet but may still take effect; " +
	"retry it with the same Idempotency-Key"}

// Await waits until the local change c is durable and has reached want. It returns the durability reached.
//
// An error does not undo c, because peers or the store may already have it, and later changes may build on it.
func (r *Cart) Await(ctx context.Context, c *Change, want store.Durability) (store.Reached, error) {
	t := r.table
	defer r.endWaitSpanLocked(r.startWaitSpanLocked(ctx), c)

	// Acknowledgements reach only an awake cart, and another zone's may arrive after c is durable and saved.
	r.waiting++
	defer func() { r.waiting-- }()

	zones := t.zoneGoalFor(want)
	var stalled <-chan struct{} // with peers, the flusher gives up instead
	if !t.Mode.Clustered() || want.NeedsDatabase() {
		stalled = t.committer.Stalled()
	}
	r.mu.Unlock()
	t.Scheduler.Wait(c.done, stalled, ctx.Done())
	r.mu.Lock()

	// Only c.durable proves success: c.done is also closed when the flusher gives up or the store rejects the cart.
	if !c.durable || !t.confirmAdmissionLocked(ctx, r) || !r.awaitZonesLocked(ctx, c.state, zones) {
		return store.Reached{}, ErrNotDurable
	}

	// Other regions show this state without a quorum of their own, so it is sent only now that it is durable here.
	regions, enough := t.awaitRegionsLocked(ctx, r, c.state, want) // the database commit proceeds concurrently
	if !enough {
		return store.Reached{}, errTooFewRegions
	}
	c.regions = uint8(regions)

	// Peers may have made the change durable before its commit has finished.
	if want.NeedsDatabase() {
		r.awaitLocked(ctx, t.committer.Stalled(), func() bool { return r.rejected || r.confirmStoredLocked(c.state) })
		if !r.storedDurablyLocked(c.state) {
			return store.Reached{}, ErrNotDurable
		}
	}
	return r.reachedLocked(c), nil
}

// startWaitSpanLocked starts the span for a write's wait for durability, if the request is traced. The commit that
// saves the write becomes its child, and may start after it has ended.
func (r *Cart) startWaitSpanLocked(ctx context.Context) trace.Span {
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() {
		return span
	}
	_, span = span.TracerProvider().Tracer("cartd/cart").Start(ctx, "await durability")
	if r.span == nil {
		r.span = span
	}
	return span
}

// endWaitSpanLocked ends the span, and records the durability that c has reached.
func (r *Cart) endWaitSpanLocked(span trace.Span, c *Change) {
	if !span.IsRecording() {
		return
	}
	if c.durable {
		reached := r.reachedLocked(c)
		span.SetAttributes(attribute.Bool("cartd.database", reached.Database), attribute.Int("cartd.holders", reached.Holders))
	} else {
		span.SetStatus(codes.Error, ErrNotDurable.Detail)
	}
	span.End()
}

// reachedLocked returns the durability that c has reached.
func (r *Cart) reachedLocked(c *Change) store.Reached {
	return r.reachedByLocked(c.state, len(c.holders), int(c.regions))
}

// reachedByLocked returns the durability of a durable state that the given numbers of peers and regions are known to
// hold.
func (r *Cart) reachedByLocked(state *crdt.State, peers, regions int) store.Reached {
	if r.table.Mode.CommitIsSafe() && r.storedDurablyLocked(state) {
		return store.Reached{Database: true, Regions: regions}
	}
	return store.Reached{Holders: 1 + max(peers, r.table.Peers.Tolerate), Regions: regions}
}
