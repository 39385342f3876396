package cart

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/crdt"
)

// author creates states and deltas as another node would, without limits.
type author struct {
	t       testing.TB
	replica crdt.ReplicaID
	now     time.Time
}

func (a author) editor() rules.Editor {
	return rules.Editor{Replica: a.replica, Limits: rules.Limits{Lines: 1 << 30, Quantity: 1 << 60}, Now: rules.Moment{Time: a.now}, Clock: func() time.Time { return a.now }}
}

func (a author) must(o rules.Outcome, err error) *crdt.State {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	return o.State
}

// create returns the state of a new cart in EUR.
func (a author) create(token rules.Token) *crdt.State {
	return a.must(a.editor().Create(context.Background(), "EUR", token, nil))
}

// apply returns the state after applying commands to s.
func (a author) apply(s *crdt.State, commands ...rules.Command) *crdt.State {
	return a.must(a.editor().Apply(context.Background(), s, rules.Request{Steps: stepsOf(commands)}))
}

// joined returns the result of joining payloads into s.
func joined(t *testing.T, s *crdt.State, payloads ...[]byte) *crdt.State {
	t.Helper()
	for _, p := range payloads {
		d, err := crdt.DecodeDelta(p)
		if err == nil {
			s, err = s.Apply(d)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// step applies commands to s, and returns the delta and the resulting state.
func (a author) step(s *crdt.State, commands ...rules.Command) (*crdt.Delta, *crdt.State) {
	a.t.Helper()
	o, err := a.editor().Apply(context.Background(), s, rules.Request{Steps: stepsOf(commands)})
	return o.Delta, a.must(o, err)
}

// payload encodes a delta as a peer would send it.
func payload(d *crdt.Delta) []byte { return crdt.AppendDelta(nil, d) }

// whole encodes a state as a peer would send it.
func whole(s *crdt.State) []byte { return payload(&crdt.Delta{State: *s}) }

// deliver passes payloads from a peer to s, and checks that it holds them.
func deliver(t testing.TB, s *Service, id rules.ID, payloads ...[]byte) {
	t.Helper()
	for _, p := range payloads {
		if held, lacks := s.Deliver(9, id, p); !held || lacks {
			t.Fatalf("got held %v, lacks %v; want true, false", held, lacks)
		}
	}
}

// peerCart is a cart that another node created, with its history.
type peerCart struct {
	id     rules.ID
	token  rules.Token
	states []*crdt.State
	deltas []*crdt.Delta // deltas[i] leads to states[i]
}

// newPeerCart returns a cart with n adds of A. states[i] has i units.
func newPeerCart(t testing.TB, now time.Time, n int) peerCart {
	a := author{t, 77, now}
	f := peerCart{id: rules.NewID(), token: rules.NewToken()}
	s := a.create(f.token)
	f.states, f.deltas = append(f.states, s), append(f.deltas, &crdt.Delta{State: *s})
	for range n {
		var d *crdt.Delta
		d, s = a.step(s, addN("A", 1))
		f.states, f.deltas = append(f.states, s), append(f.deltas, d)
	}
	return f
}

func (f peerCart) client(t testing.TB, s *Service) *client { return &client{t, s, f.id, f.token} }

// agedCart returns a cart that was written in the given number of loads, each under a new replica id.
func agedCart(t *testing.T, loads int) *crdt.State {
	s := author{t, 1, time.Now()}.create(rules.Token{})
	for range loads {
		a := author{t, resident.NewReplicaID(), time.Now()}
		e := a.editor()
		e.ContextSize = rules.DefaultContextSize
		s = a.must(e.Apply(t.Context(), s, rules.Request{Steps: []rules.Step{{Command: setN("A", 1)}}}))
	}
	return s
}

// newPeerCartIn is like newPeerCart, for a cart in an even or an odd slot.
func newPeerCartIn(t testing.TB, even bool, now time.Time, n int) peerCart {
	x := newPeerCart(t, now, n)
	x.id[1] &^= 1 << 4
	if !even {
		x.id[1] |= 1 << 4
	}
	return x
}

// extent is a set of events, as a watermark names it.
type extent struct {
	vv     crdt.VV
	erased bool
}

func extentOf(s *crdt.State) extent { return extent{s.VV, s.Erased} }

// covers reports whether e includes all events of s.
func (e extent) covers(s *crdt.State) bool {
	if e.erased || s.Erased {
		return e.erased
	}
	return e.vv.Descends(s.VV)
}

// watermark is a peer's message about how much of a cart is saved and durable. The tests encode it themselves, which pins
// its format.
type watermark struct {
	base            crdt.VV
	stored, durable extent
}

// encode returns m in the format of all releases: two deltas without content, each after its length.
func (m watermark) encode() (b []byte) {
	stored := payload(&crdt.Delta{State: crdt.State{VV: m.stored.vv, Erased: m.stored.erased}, Base: m.base})
	durable := whole(&crdt.State{VV: m.durable.vv, Erased: m.durable.erased})
	for _, part := range [][]byte{stored, durable} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(part)))
		b = append(b, part...)
	}
	return b
}

// mustBeWatermark panics unless b has the format of watermark.encode.
func mustBeWatermark(b []byte) {
	for range 2 {
		end := 4 + binary.BigEndian.Uint32(b)
		if _, err := crdt.DecodeDelta(b[4:end]); err != nil {
			panic(err)
		}
		b = b[end:]
	}
	if len(b) > 0 {
		panic("a watermark has trailing bytes")
	}
}
