package cart

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// Create creates a guest cart and applies steps to it with the privileges of a. It returns the cart's id, its access
// token and its durable state.
func (s *Service) Create(ctx context.Context, a Access, currency string, steps []rules.Step, want store.Durability) (rules.ID, rules.Token, Result, error) {
	fail := func(err error) (rules.ID, rules.Token, Result, error) {
		s.countWrite(store.Reached{}, err)
		return rules.ID{}, rules.Token{}, Result{}, err
	}
	if err := s.limits.CheckNewCart(currency, steps); err != nil {
		return fail(err)
	}
	if err := cmp.Or(s.clock.CheckWritable(), s.checkWritable(want)); err != nil {
		return fail(err)
	}
	id, token := s.newID(), rules.NewToken()
	r := &resident{id: id, replica: newReplicaID(), service: s, sequence: sequence{latest: new(crdt.State)}}
	r.stamp = s.sharing.stamp() // no other node knows the id yet
	outcome, err := s.firstState(ctx, s.editor(r.replica, a), currency, token, steps)
	if err != nil {
		return fail(err)
	}
	if err := s.loader.insert(s.shard(id), r); err != nil {
		return fail(err)
	}
	defer r.mu.Unlock()
	c := s.appendLocked(r, outcome.Delta, r.latest, outcome.State, want)
	if err := s.awaitChangeLocked(ctx, r, c, want); err != nil {
		return fail(err)
	}
	result := Result{State: c.state, Steps: outcome.Steps, Reached: r.reachedLocked(c)}
	s.countWrite(result.Reached, nil)
	return id, token, result, nil
}

// firstState computes a new cart, after looking up the products of its lines if necessary.
func (s *Service) firstState(ctx context.Context, by rules.Editor, currency string, token rules.Token, steps []rules.Step) (rules.Outcome, error) {
	live := s.pricing.newLookups(false)
	defer live.finish()
	for {
		if outcome, err := live.review(live.attach(by).Create(ctx, currency, token, steps)); !errors.Is(err, errLookUp) {
			return outcome, err
		}
		live.fetchForWrite(ctx, s)
	}
}

// newID returns a random cart id. If possible it chooses one whose first owner is this node.
func (s *Service) newID() rules.ID {
	id := rules.NewID()
	if s.mode.clustered() {
		if slot := s.replicator.Home(); slot >= 0 {
			return slots.Into(id, slot)
		}
	}
	return id
}

func newReplicaID() crdt.ReplicaID {
	var b [8]byte
	rand.Read(b[:])
	return crdt.ReplicaID(binary.LittleEndian.Uint64(b[:]))
}

// firstChange creates a cart with a derived id, which other requests and nodes may create concurrently. The load that
// finds no such cart applies it, so that this node cannot save any part of the cart between the lookup and the
// creation.
type firstChange struct {
	replica crdt.ReplicaID
	delta   *crdt.Delta
	want    store.Durability
	change  *change // set by the load that applied it
}

var errNoTrace = errors.New("cart: unknown to the store and to all nodes that responded")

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

// insertNew makes a new cart resident and applies its first change. stamp belongs to the load that did not find it.
func (l *loader) insertNew(sh *shard, id rules.ID, first *firstChange, stamp uint64) (*resident, error) {
	s := l.service
	r := &resident{id: id, replica: first.replica, service: s, sequence: sequence{latest: new(crdt.State)}}
	r.refreshedAt, r.stamp = s.janitor.tick.Load()+1, stamp
	if err := l.insert(sh, r); err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if !r.latest.Erased { // a tombstone may have arrived during the load
		s.customers.NoteKeyUsed()
		s.customers.Appeared(id, &first.delta.State)
		first.change = s.appendLocked(r, first.delta, nil, nil, first.want)
	}
	return r, nil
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
