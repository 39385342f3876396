package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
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
	FromBackEnd bool // a trusted caller acts for itself, and not for a shopper, who would have to learn of a merge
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

	MergedInto rules.ID // zero unless a back end has removed from a merged cart
}

// Execute applies a request, and returns when its effect is durable or it has been rejected.
//
// After an error with reason [rules.NotDurable], the request may still take effect. Retry it with the same Key, so that
// it counts once.
func (s *Service) Execute(ctx context.Context, q *Request) (Result, error) {
	result, err := s.execute(ctx, q)
	if err != nil && q.appliesAfterMerge() && errors.Is(err, &rules.Error{Reason: rules.Merged}) {
		result, err = s.executeMerged(ctx, *q)
	}
	s.countWrite(result.Reached, err)
	return result, err
}

func (s *Service) execute(ctx context.Context, q *Request) (Result, error) {
	if err := s.limits.CheckBatch(q.Steps); err != nil {
		return Result{}, err
	}
	live := s.pricing.newLookups()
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
type editFunc = func(by rules.Editor, from *crdt.State) (rules.Outcome, error)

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
//
// The cart is unlocked during each wait and during edit, so a peer's change, even an erasure, can arrive between the
// steps. "The write path" in docs/architecture.md follows a write through the other packages.
func (s *Service) write(ctx context.Context, q *Request, edit editFunc) (Result, error) {
	r, err := s.acquireFor(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return Result{}, err
	}
	defer r.Unlock()

	// Authorize first, because the outcome of the wait below reveals which events the cart has.
	if err := s.authorizeWrite(ctx, r, q.Access); err != nil {
		return Result{}, err
	}

	// Catch up with the client before editing: a removal can cancel only the entries that this replica has.
	if err := r.AwaitLatestContext(ctx, q.Context); err != nil {
		return Result{}, err
	}
	if r.Latest().Erased { // during the wait
		return Result{}, s.authorizeWrite(ctx, r, q.Access)
	}

	// The write lock spans Edit and Append. Otherwise two requests could start from the same state, and give different
	// events the same dot.
	var result Result
	var ch *resident.Change
	err = r.WriteExclusively(ctx, func() error {
		from := r.Latest()
		if from.Erased {
			return rules.ErrNotFound
		}

		outcome, err := r.Edit(s.editor(q.Access), edit)
		result.Steps, result.Replayed = outcome.Steps, outcome.Replayed
		if err != nil || outcome.Delta == nil {
			return err
		}

		// Check after the edit, because a replay writes nothing and can succeed on a node that cannot write. Check before
		// Append, which cannot be undone.
		if err := cmp.Or(s.env.Clock.CheckWritable(), r.CheckWritable(q.Durability)); err != nil {
			return err
		}
		if err := r.CheckCapacity(q.Access.essential); err != nil {
			return err
		}

		// If a shopper has claimed this cart from a shopping agent, the delta must not reach a replica before that claim.
		// The replica could otherwise show it to a rival claimant.
		handoff.Depend(from, outcome.Delta)
		ch = r.Append(outcome.Delta, from, outcome.State, q.Durability)
		result.Before, result.State = from, ch.State()
		if result.State.Erased { // a peer's tombstone arrived during the edit
			ch = nil
			return rules.ErrNotFound
		}
		return nil
	})

	// Wait outside the write lock, so that the cart's next writes can share a frame or a commit with this one. Then
	// authorize again, because the state may include a rival claim that arrived after the first check.
	if ch != nil {
		result.Reached, err = r.Await(ctx, ch, q.Durability)
		if err := cmp.Or(err, s.reauthorize(result.State, q.Access)); err != nil {
			return Result{}, err
		}
		return result, nil
	}

	// Nothing was written. These errors only ask for another attempt, so they need not wait.
	if errors.Is(err, errLookUp) || isNotDurable(err) {
		return Result{}, err
	}

	// A rejection or a replay reveals the state that it observed, so that state must be durable first. Otherwise a
	// retry could acknowledge a write that is still only in this node's memory.
	reached, durable := r.AwaitDurable(ctx, q.Durability)
	switch {
	case !durable:
		return Result{}, resident.ErrNotDurable
	case err != nil:
		s.customers.Observe(q.Cart, r.Durable()) // a full cart has no more changes that would start its compaction
		return Result{}, err
	case r.Durable().Erased:
		return Result{}, rules.ErrNotFound
	}

	if err := s.reauthorize(r.Durable(), q.Access); err != nil {
		return Result{}, err
	}
	result.State = s.visibleState(r.Durable(), q.Access)
	result.Reached = reached
	result.Before = result.State
	return result, nil
}

func isNotDurable(err error) bool {
	return err != nil && errors.Is(err, &rules.Error{Reason: rules.NotDurable})
}

// editor returns an editor without a replica id.
func (s *Service) editor(a Access) rules.Editor {
	return rules.Editor{
		Limits: s.limits, Trusted: a.Trusted,
		Catalogue: s.pricing.catalog(), Live: s.pricing.unconsulted,
		Clock: s.env.Clock.Wall, Now: s.env.Clock.Moment(), ContextSize: s.contextSize, CaughtUp: s.caughtUp,
	}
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

// touch extends a cart's lifetime without changing its contents.
func (s *Service) touch(ctx context.Context, id rules.ID, a Access) error {
	_, err := s.execute(ctx, &Request{Cart: id, Access: a, Steps: []rules.Step{{Command: rules.Touch{}}}})
	return err
}
