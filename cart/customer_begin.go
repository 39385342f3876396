package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// beginning is the first change of a cart whose id is given, so that others may make it at the same time. It is pushed by the load that
// finds no such cart: nothing can be saved of it here between the two.
type firstChange struct {
	replica crdt.ReplicaID
	delta   *crdt.Delta
	want    store.Durability
	change  *change // set by the load that has pushed it
}

var errNoTrace = errors.New("cart: neither the store nor any node that answered knows of it")

// mayBegin reports whether a load has failed so that a customer's cart counts as not made yet. That need not be sure, or one node
// that hangs would stop all first logins: two beginnings join, and no client forgets her id.
func mayCreate(err error) bool {
	return errors.Is(err, rules.ErrNotFound) || errors.Is(err, errNoTrace)
}

// begin makes a cart by its first change, and waits until that is durable. Where there is such a cart it does nothing, and the
// result has no state.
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

// admitNew makes a cart resident that there was not, and pushes its first change.
func (l *loader) insertNew(sh *shard, id rules.ID, first *firstChange) (*resident, error) {
	s := l.service
	r := &resident{id: id, replica: first.replica, service: s, sequence: sequence{latest: new(crdt.State)}}
	r.refreshedAt = s.janitor.tick.Load() + 1
	if err := l.insert(sh, r); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if !r.latest.Erased { // by what has just come
		s.customers.NoteKeyUsed()
		first.change = s.appendLocked(r, first.delta, nil, nil, first.want)
	}
	return r, nil
}

// writeOrBegin is write for a client: it makes a customer's cart that there is not yet, and hides others.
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
	result, err = s.write(ctx, q, edit) // another request has made it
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

// touch writes to a cart and changes nothing.
func (s *Service) touch(ctx context.Context, id rules.ID, a Access) error {
	_, err := s.execute(ctx, &Request{Cart: id, Access: a, Steps: []rules.Step{{Command: rules.Touch{}}}})
	return err
}
