package cart

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"

	"cartd/crdt"
)

// Create makes a cart and returns its id, the token that opens it, and its durable state after
// the steps, which are those of who has the access.
func (s *Service) Create(ctx context.Context, a Access, currency string, steps []Step, want Durability) (ID, Token, Result, error) {
	fail := func(err error) (ID, Token, Result, error) {
		s.answered(Reached{}, err)
		return ID{}, Token{}, Result{}, err
	}
	if err := CheckCurrency(currency); err != nil {
		return fail(err)
	}
	if len(steps) > s.limits.Lines {
		return fail(&Error{Reason: TooManyLines, Detail: fmt.Sprintf("the cart would have %d lines, at most %d are allowed", len(steps), s.limits.Lines)})
	}
	if err := s.limits.Check(steps); err != nil {
		return fail(err)
	}
	if err := cmp.Or(s.undatable(), s.writable(want)); err != nil {
		return fail(err)
	}
	id, token := s.newID(), NewToken()
	r := &resident{id: id, replica: newReplicaID(), service: s, latest: new(State)}
	e := s.create(r, currency, token)
	e.catalogue, e.trusted = s.catalogue(), a.Trusted
	result, err := s.apply(ctx, e, r.replica, &Request{Cart: id, Steps: steps})
	if err != nil {
		return fail(err)
	}
	if err := s.admit(s.shard(id), r); err != nil {
		return fail(err)
	}
	defer r.mu.Unlock()
	c := s.push(r, e.delta, r.latest, e.state, want)
	if err := s.awaitSafe(ctx, r, c, want); err != nil {
		return fail(err)
	}
	result.State, result.Reached = c.state, r.reached(c)
	s.answered(result.Reached, nil)
	return id, token, result, nil
}

// newID draws the id of a cart of which this node is the first owner, if it is that of any.
func (s *Service) newID() ID {
	id := NewID()
	if s.replicator != nil {
		if slot := s.replicator.Home(); slot >= 0 {
			return id.InSlot(slot)
		}
	}
	return id
}

// create returns an edit that has made the first event of a cart.
func (s *Service) create(r *resident, currency string, token Token) *edit {
	event := crdt.Event{Replica: r.replica, At: crdt.Timestamp(0).Next(s.now())}
	d := event.Touch(r.latest)
	hash := token.hash()
	event.Write(d, registerCurrency, currency, false)
	event.Write(d, registerToken, string(hash[:]), false)
	d.Lifetime = crdt.Lifetime{
		Created: event.At,
		Updated: event.At,
		Expires: crdt.TimestampAt(event.At.Time().Add(TimeToLive)),
	}
	state, err := r.latest.Apply(d)
	if err != nil {
		panic(err) // the delta has no base
	}
	return &edit{state: state, delta: d, limits: s.limits}
}

func newReplicaID() crdt.ReplicaID {
	var b [8]byte
	rand.Read(b[:])
	return crdt.ReplicaID(binary.LittleEndian.Uint64(b[:]))
}
