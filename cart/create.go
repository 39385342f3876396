package cart

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"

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
	outcome, err := s.editor(r.replica, a).Create(ctx, currency, token, steps)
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
