package cart

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Request is a list of commands for one cart. They are applied in order, and atomically.
type Request struct {
	Cart        rules.ID
	Access      Access
	Context     *rules.Context   // the version that the client has seen; nil means the latest
	IfMatch     []uint64         // if not nil, the cart must have one of these versions
	IfNoneMatch []uint64         // the cart must have none of these versions
	IfAbsent    bool             // no step's target (its code, its required line, or else the cart) may exist
	Key         string           // the idempotency key, scoped to the cart; optional
	Durability  store.Durability // to reach before the request is acknowledged
	Steps       []rules.Step
}

// commands returns the part of q that package rules needs.
func (q *Request) commands() rules.Request {
	return rules.Request{
		Cart: q.Cart, Context: q.Context, IfMatch: q.IfMatch, IfNoneMatch: q.IfNoneMatch, IfAbsent: q.IfAbsent, Key: q.Key, Steps: q.Steps,
	}
}

// Result is the outcome of a [Request].
type Result struct {
	State    *crdt.State // the durable state after all steps
	Before   *crdt.State // the state before the steps; nil if they created the cart
	Steps    []rules.StepResult
	Replayed bool // every step had already been executed
	Reached  store.Reached
}

// Execute applies a request, and returns when its effect is durable or it has been rejected.
//
// After an error with reason [rules.NotDurable], the request may still take effect. Retry it with the same Key, so that
// it counts once.
func (s *Service) Execute(ctx context.Context, q *Request) (Result, error) {
	result, err := s.execute(ctx, q)
	s.countWrite(result.Reached, err)
	return result, err
}

func (s *Service) execute(ctx context.Context, q *Request) (Result, error) {
	if err := s.limits.CheckBatch(q.Steps); err != nil {
		return Result{}, err
	}
	live := s.pricing.newLookups(false)
	defer live.finish()
	for {
		result, err := s.writeOrCreate(ctx, q, func(by rules.Editor, from *crdt.State) (rules.Outcome, error) {
			return live.review(live.attach(by).Apply(ctx, from, q.commands()))
		})
		if !errors.Is(err, errLookUp) {
			return result, err
		}
		live.fetchForWrite(ctx, s)
	}
}

// editFunc computes the next state of a cart.
type editFunc func(by rules.Editor, from *crdt.State) (rules.Outcome, error)

// writeOrCreate is write on behalf of a client. It creates a customer's cart at its first write, and masks
// authorization failures.
func (s *Service) writeOrCreate(ctx context.Context, q *Request, edit editFunc) (Result, error) {
	result, err := s.write(ctx, q, edit)
	if err == nil {
		return result, nil
	}
	blank, err := s.blankCart(ctx, q.Cart, q.Access, s.maskAsNotFound(ctx, q.Cart, q.Access, q.Context, err))
	if err != nil {
		return Result{}, err
	}
	result, err = s.writeFirst(ctx, q, blank, edit)
	if err != nil || result.State != nil {
		return result, err
	}
	result, err = s.write(ctx, q, edit) // a concurrent request created the cart
	return result, s.maskAsNotFound(ctx, q.Cart, q.Access, q.Context, err)
}

// write is the path of every write to an existing cart. It loads the cart, authorizes the caller, waits for the
// caller's context, calls edit under the cart's write lock, and waits until the result is durable.
func (s *Service) write(ctx context.Context, q *Request, edit editFunc) (Result, error) {
	r, err := s.loader.acquireFor(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return Result{}, err
	}
	defer r.mu.Unlock()
	if err := s.authorizeWriteLocked(ctx, r, q.Access); err != nil {
		return Result{}, err
	}
	if err := s.awaitContextLocked(ctx, r, q.Context, func() *crdt.State { return r.latest }); err != nil {
		return Result{}, err
	}
	if r.latest.Erased { // during the wait
		return Result{}, s.authorizeWriteLocked(ctx, r, q.Access)
	}
	var result Result
	var ch *change
	err = r.writeExclusivelyLocked(ctx, func() error {
		from := r.latest
		if from.Erased {
			return rules.ErrNotFound
		}
		outcome, err := s.editLocked(r, q.Access, edit)
		result.Steps, result.Replayed = outcome.Steps, outcome.Replayed
		if err != nil || outcome.Delta == nil {
			return err
		}
		if err := cmp.Or(s.clock.CheckWritable(), r.checkWritableLocked(q.Durability)); err != nil {
			return err
		}
		ch = s.appendLocked(r, outcome.Delta, from, outcome.State, q.Durability)
		result.Before, result.State = from, ch.state
		if ch.state.Erased { // a peer's tombstone arrived during the edit
			ch = nil
			return rules.ErrNotFound
		}
		return nil
	})
	switch {
	case err != nil && (errors.Is(err, errLookUp) || errors.Is(err, &rules.Error{Reason: rules.NotDurable})):
		return Result{}, err
	case ch != nil:
		if err := s.awaitChangeLocked(ctx, r, ch, q.Durability); err != nil {
			return Result{}, err
		}
		result.Reached = r.reachedLocked(ch)
		return result, nil
	}
	// A rejection or a replay reveals the state that it observed, so that state must be durable first.
	reached, durable := s.awaitLatestLocked(ctx, r, q.Durability)
	switch {
	case !durable:
		return Result{}, errNotDurable
	case err != nil:
		s.customers.Observe(r.id, r.durable) // a full cart has no more changes that would start its compaction
		return Result{}, err
	case r.durable.Erased:
		return Result{}, rules.ErrNotFound
	}
	result.State, result.Reached = s.visibleState(r.durable, q.Access), reached
	result.Before = result.State
	return result, nil
}

// maxWriters limits how many requests may queue for one cart's write lock.
const maxWriters = 256

// writeExclusivelyLocked calls write while holding r's write lock, which is granted in FIFO order. It returns
// [rules.ErrBusy] if the queue is full or ctx ends first.
//
// The write lock is separate from r.mu, so that write can release r.mu during a slow edit without letting another
// writer in. r.mu is released while waiting, and held when write is called.
func (r *resident) writeExclusivelyLocked(ctx context.Context, write func() error) error {
	if err := r.beginWriteLocked(ctx); err != nil {
		return err
	}
	defer r.endWriteLocked()
	return write()
}

func (r *resident) beginWriteLocked(ctx context.Context) error {
	if r.phase != writing {
		r.phase = writing
		return nil
	}
	if len(r.writers) == maxWriters {
		return rules.ErrBusy
	}
	granted := make(chan struct{})
	r.writers = append(r.writers, granted)
	r.mu.Unlock()
	r.service.scheduler.Wait(granted, ctx.Done(), nil)
	r.mu.Lock()
	if sched.Closed(granted) {
		return nil
	}
	i := slices.Index(r.writers, granted)
	r.writers = slices.Delete(r.writers, i, i+1)
	return rules.ErrBusy
}

func (r *resident) endWriteLocked() {
	if len(r.writers) == 0 {
		r.phase = available
		return
	}
	close(r.writers[0])
	r.writers = slices.Delete(r.writers, 0, 1)
}

// editLocked calls edit on r.latest. It releases r.mu during the call, so that reads, commits and peers' deltas can
// proceed. The caller must also hold the write lock.
func (s *Service) editLocked(r *resident, a Access, edit editFunc) (outcome rules.Outcome, _ error) {
	from, by := r.latest, s.editor(r.replica, a)
	if by.NeedsNewReplica(from) {
		by.Replica = newReplicaID()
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

func (s *Service) editor(replica crdt.ReplicaID, a Access) rules.Editor {
	return rules.Editor{
		Replica: replica, Limits: s.limits, Trusted: a.Trusted,
		Catalogue: s.pricing.catalog(), Live: s.pricing.unconsulted, LegacyPricing: s.pricing.legacyPricing,
		Clock: s.clock.Wall, Now: s.clock.Moment(), ContextSize: s.contextSize, Wire: s.wire, CaughtUp: s.caughtUp,
	}
}

// checkWritableLocked is like Service.checkWritable. It also fails if the cart is quarantined and only the store could
// make the write safe.
func (r *resident) checkWritableLocked(want store.Durability) error {
	s := r.service
	if r.rejected && (want.NeedsDatabase() || !s.quorumReachable() && !s.regionsReachable()) {
		return &rules.Error{Reason: rules.NotDurable, Detail: "the store rejects this cart's contents; nothing was changed, and an operator must fix the cause"}
	}
	return s.checkWritable(want)
}

// checkWritable returns an error if neither peers nor the store could currently give a write the wanted durability.
// Call it before changing anything.
func (s *Service) checkWritable(want store.Durability) error {
	err := s.Ready()
	if err == nil && want.NeedsDatabase() {
		err = s.committer.Unavailable()
	}
	if err != nil {
		return &rules.Error{Reason: rules.NotDurable, Detail: "this node cannot make writes durable right now; nothing was changed, so retry later", Err: err}
	}
	return nil
}

// appendLocked adds the local delta d to r's pending changes, and starts saving and replicating it. Applying d to base
// gave state. If base is nil, or a peer's delta has arrived since, d is applied to r.latest instead.
func (s *Service) appendLocked(r *resident, d *crdt.Delta, base, state *crdt.State, want store.Durability) *change {
	from := r.latest
	if from != base {
		var err error
		state, err = from.Apply(d)
		if err != nil {
			panic(err) // d was made from a state that r.latest includes
		}
	}
	c := &change{state: state, delta: d, events: extentOf(&d.State), author: true, done: make(chan struct{})}
	if state == from { // a tombstone absorbs every delta
		return c
	}
	r.pushLocked(c)
	s.recordChangeLocked(r, from, d)
	if s.mode.clustered() {
		if want.NeedsDatabase() {
			s.saveLocked(r, required)
		} else if s.mode.sharesStore() && !s.quorumReachable() {
			s.saveLocked(r, tentative)
		}
		s.flusher.watch(c)
		if !s.quorumReachable() && !s.databaseCommitting() {
			c.askRegionsLocked()
		}
		s.replicator.Replicate(r.id, crdt.AppendDelta(make([]byte, 0, 96), d), func(holder uint64) { r.acknowledge(c, holder) })
	}
	return c
}

var errNotDurable = &rules.Error{Reason: rules.NotDurable, Detail: "the write is not durable yet but may still take effect; " +
	"retry it with the same Idempotency-Key"}

// awaitChangeLocked waits until the local change c is durable and has reached want. It releases r.mu while it waits.
func (s *Service) awaitChangeLocked(ctx context.Context, r *resident, c *change, want store.Durability) error {
	defer r.endWaitSpanLocked(r.startWaitSpanLocked(ctx), c)
	var stalled <-chan struct{} // with peers, the flusher gives up instead
	if !s.mode.clustered() || want.NeedsDatabase() {
		stalled = s.committer.Stalled()
	}
	r.mu.Unlock()
	s.scheduler.Wait(c.done, stalled, ctx.Done())
	r.mu.Lock()
	if !c.durable || !s.sharing.confirmLocked(ctx, r) {
		return errNotDurable
	}
	regions, enough := s.awaitRegionsLocked(ctx, r, c.state, want) // the database commit proceeds concurrently
	if !enough {
		return errTooFewRegions
	}
	c.regions = uint8(regions)
	if want.NeedsDatabase() {
		r.awaitLocked(ctx, s.committer.Stalled(), func() bool { return r.rejected || r.confirmStoredLocked(c.state) })
		if !r.storedDurablyLocked(c.state) {
			return errNotDurable
		}
	}
	return nil
}

// startWaitSpanLocked starts the span for a write's wait for durability, if the request is traced. The commit that
// saves the write becomes its child, and may start after it has ended.
func (r *resident) startWaitSpanLocked(ctx context.Context) trace.Span {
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
func (r *resident) endWaitSpanLocked(span trace.Span, c *change) {
	if !span.IsRecording() {
		return
	}
	if c.durable {
		reached := r.reachedLocked(c)
		span.SetAttributes(attribute.Bool("cartd.database", reached.Database), attribute.Int("cartd.holders", reached.Holders))
	} else {
		span.SetStatus(codes.Error, errNotDurable.Detail)
	}
	span.End()
}

// amend writes to any cart that is not erased, without an access check. If edit returns a nil delta, nothing is
// written. For an erased or purged cart, amend returns [rules.ErrNotFound].
func (s *Service) amend(ctx context.Context, id rules.ID, want store.Durability,
	edit func(rules.Editor, *crdt.State) (*crdt.Delta, error),
) (*crdt.State, store.Reached, error) {
	q := Request{Cart: id, Access: internalAccess, Durability: want}
	result, err := s.write(ctx, &q, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		outcome.Delta, err = edit(by, from)
		if err == nil && outcome.Delta != nil {
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	if errors.Is(err, errGone) {
		err = rules.ErrNotFound
	}
	return result.State, result.Reached, err
}

// reachedLocked returns the durability that c has reached.
func (r *resident) reachedLocked(c *change) store.Reached {
	return r.reachedByLocked(c.state, len(c.holders), int(c.regions))
}

// reachedByLocked returns the durability of a durable state that the given numbers of peers and regions are known to
// hold.
func (r *resident) reachedByLocked(state *crdt.State, peers, regions int) store.Reached {
	if r.service.mode.commitIsSafe() && r.storedDurablyLocked(state) {
		return store.Reached{Database: true, Regions: regions}
	}
	return store.Reached{Holders: 1 + max(peers, r.service.tolerate), Regions: regions}
}

// touch extends a cart's lifetime without changing its contents.
func (s *Service) touch(ctx context.Context, id rules.ID, a Access) error {
	_, err := s.execute(ctx, &Request{Cart: id, Access: a, Steps: []rules.Step{{Command: rules.Touch{}}}})
	return err
}
