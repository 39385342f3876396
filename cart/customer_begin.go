package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// firstChange creates a cart with a derived id, which other requests and nodes may create concurrently. The load that
// finds no such cart applies it, so that this node cannot save any part of the cart between the lookup and the
// creation.
type firstChange struct {
	replica crdt.ReplicaID
	delta   *crdt.Delta
	want    store.Durability
	change  *change // set by the load that applied it
}

var errNoTrace = errors.New("cart: neither the store nor any node that answered knows of it")

// mayCreate reports whether a load's error allows a customer's cart to be treated as not created yet. Absence need not
// be certain, or a single hung node would block all first logins. A wrong guess is harmless: two first changes join,
// and the client can always derive the id again.
func mayCreate(err error) bool {
	return errors.Is(err, rules.ErrNotFound) || errors.Is(err, errNoTrace)
}

// createAt creates the cart id from its first change, and waits until that is durable. If the cart already exists, it
// does nothing and returns a Result without a state.
func (s *Service) createAt(ctx context.Context, id rules.ID, first *firstChange) (Result, error) {
	if err := s.checkWritable(first.want); err != nil {
		return Result{}, err
	}
	r, err := s.loader.load(ctx, s.shard(id), id, s.mode.clustered(), first)
	if err != nil || first.change == nil {
		return Result{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := s.awaitChangeLocked(ctx, r, first.change, first.want); err != nil {
		return Result{}, err
	}
	return Result{State: first.change.state, Reached: r.reachedLocked(first.change)}, nil
}

// insertNew makes a new cart resident and applies its first change.
func (l *loader) insertNew(sh *shard, id rules.ID, first *firstChange) (*resident, error) {
	s := l.service
	r := &resident{id: id, replica: first.replica, service: s, sequence: sequence{latest: new(crdt.State)}}
	r.refreshedAt = s.janitor.tick.Load() + 1
	if err := l.insert(sh, r); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if !r.latest.Erased { // a tombstone may have arrived during the load
		s.customers.NoteKeyUsed()
		first.change = s.appendLocked(r, first.delta, nil, nil, first.want)
	}
	return r, nil
}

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
	if result, err = s.writeFirst(ctx, q, blank, edit); err != nil || result.State != nil {
		return result, err
	}
	result, err = s.write(ctx, q, edit) // a concurrent request created the cart
	return result, s.maskAsNotFound(ctx, q.Cart, q.Access, q.Context, err)
}

func (s *Service) writeFirst(ctx context.Context, q *Request, blank *crdt.State, edit editFunc) (Result, error) {
	by := s.editor(newReplicaID(), q.Access)
	outcome, err := edit(by, blank)
	if err := cmp.Or(err, s.clock.CheckWritable()); err != nil {
		return Result{}, err
	}
	if outcome.Delta == nil {
		return Result{State: blank, Steps: outcome.Steps, Reached: store.Reached{Database: s.mode.commitIsSafe(), Holders: 1 + s.tolerate}}, nil
	}
	result, err := s.createAt(ctx, q.Cart, &firstChange{replica: by.Replica, delta: outcome.Delta, want: q.Durability})
	result.Steps = outcome.Steps
	return result, err
}

// touch extends a cart's lifetime without changing its contents.
func (s *Service) touch(ctx context.Context, id rules.ID, a Access) error {
	_, err := s.execute(ctx, &Request{Cart: id, Access: a, Steps: []rules.Step{{Command: rules.Touch{}}}})
	return err
}
