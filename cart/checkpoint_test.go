package cart

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
)

// writtenBy returns a state after a residence has set a line; with a contextSize of 0 as the first release does.
func writtenBy(s *State, replica crdt.ReplicaID, contextSize int) *State {
	e := &edit{state: s, limits: DefaultLimits, contextSize: contextSize}
	if err := e.apply(crdt.Event{Replica: replica, At: s.Lifetime.Updated.Next(time.Now())}, setN("A", 1)); err != nil {
		panic(err)
	}
	return e.state
}

// aged returns a state after so many residences have written it.
func aged(s *State, residences, contextSize int) *State {
	for range residences {
		s = writtenBy(s, newReplicaID(), contextSize)
	}
	return s
}

// stocked returns the client of a cart that is stored in some state.
func stocked(t testing.TB, o Options, state *State) *client {
	store := newFakeStore()
	store.put(ID{1}, state)
	o.Store = store
	return &client{t: t, s: start(t, o), id: ID{1}}
}

func fresh(t testing.TB) *State { return author{t, newReplicaID(), time.Now()}.create(Token{}) }

// header returns the text of the context that the service shows a state with.
func (c *client) header(s *State) string {
	var v View
	v.Read(c.id, s, DefaultLimits)
	return string(c.s.AppendContext(nil, &v))
}

func (c *client) echo(header string) *Context {
	c.t.Helper()
	x, err := ParseContext(c.id, header)
	if err != nil {
		c.t.Fatalf("%q: %v", header, err)
	}
	return x
}

// However regions write and meet, a context means the vector that it was made of, at every state and for ever.
func TestSummariesAreExact(t *testing.T) {
	first := fresh(t)
	c := stocked(t, Options{ContextSize: 1}, first)
	rapid.Check(t, func(r *rapid.T) {
		regions, replicas := []*State{first, first, first}, []crdt.ReplicaID{1, 2, 3}
		var shown []*State
		for step := range uint64(rapid.IntRange(10, 60).Draw(r, "steps")) {
			i := rapid.IntRange(0, 2).Draw(r, "region")
			switch rapid.SampledFrom([]string{"restart", "restart", "write", "meet"}).Draw(r, "step") {
			case "restart":
				replicas[i] = crdt.ReplicaID(rapid.Uint64Max(7).Draw(r, "replica")<<61 + step + 4)
			case "meet":
				regions[i] = crdt.Join(regions[i], regions[(i+1)%3])
				shown = append(shown, regions[i])
			}
			regions[i] = writtenBy(regions[i], replicas[i], rapid.SampledFrom([]int{120, 200, 0}).Draw(r, "size"))
			shown = append(shown, regions[i])
		}
		for _, s := range shown {
			x := c.echo(c.header(s))
			for _, at := range shown {
				if seen := x.seenBy(at); seen != at.VV.Descends(s.VV) || seen && !slices.Equal(x.vector(at), s.VV) {
					r.Fatalf("%v is %v at %v, seen: %v", s.VV, x.vector(at), at.VV, seen)
				}
			}
		}
	})
}

func TestOldCartStaysLight(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long, one step after the other")
	}
	young := aged(fresh(t), 1, defaultContextSize)
	c, s := stocked(t, Options{}, young), young
	for residences := range 2000 {
		s = aged(s, 1, defaultContextSize)
		var v View
		v.Read(c.id, s, DefaultLimits)
		header, whole := c.header(s), string(v.AppendContext(nil))
		if header == "" || len(header) > 1<<10 || whole != "" && len(whole) <= 1<<10 && header != whole {
			t.Fatalf("after %d residences: %q", residences, header)
		}
	}
	stored, resident := len(crdt.AppendState(nil, s))-len(crdt.AppendState(nil, young)), sizeOfState(s)-sizeOfState(young)
	t.Logf("%d bytes more in the store, %d in memory", stored, resident)
	if stored > 64<<10 || resident > 64<<10 {
		t.Error("that is more than 64 KiB")
	}
	apart := []*State{s, s, s}
	for residences := range 60 {
		for i := range apart {
			apart[i] = aged(apart[i], 1, defaultContextSize)
		}
		if n := len(c.header(crdt.Join(apart[0], crdt.Join(apart[1], apart[2])))); n == 0 || n > 1<<10 {
			t.Fatalf("when three regions meet after %d residences each: %d bytes", residences, n)
		}
	}
}

// A cart that the first release has let grow old is mended by its next write.
func TestCartWithoutCheckpoints(t *testing.T) {
	for residences, shown := range map[int]bool{200: true, 1500: false} {
		old := aged(fresh(t), residences, 0)
		c := stocked(t, Options{}, old)
		if header := c.header(old); (header != "") != shown || len(header) > 3<<10 || NamesCheckpoints(header) {
			t.Errorf("after %d residences: %q", residences, header)
		}
		held := c.contextOf(old)
		header := c.header(c.do(addN("A", 10)).State)
		if len(header) > 100 || !NamesCheckpoints(header) {
			t.Errorf("after a write: %q", header)
		}
		c.do(addN("A", 100))
		c.request(Request{Context: held, Steps: []Step{{Command: remove("A")}}})
		c.want("A=110")
		c.request(Request{Context: c.echo(header), Steps: []Step{{Command: remove("A")}}})
		c.want("A=100")
	}
}

func TestCheckpointFitsARegister(t *testing.T) {
	m := summary{make([]uint64, checkpointNames), slices.Repeat(crdt.VV{{Seq: math.MaxUint64}}, checkpointDots)}
	if n := len(m.append(nil)); n > crdt.MaxString {
		t.Errorf("%d bytes", n)
	}
}

func TestWhoLacksACheckpointWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := aged(fresh(t), 100, 0)
		c := stocked(t, Options{}, old)
		x := c.echo(c.header(aged(old, 1, defaultContextSize)))
		x.vv = nil
		_, err := c.s.Read(t.Context(), c.id, c.access(), x)
		wantReason(t, err, ContextUnavailable)
	})
}

type headerRendering string

func (headerRendering) Size() int { return 0 }

// The form follows what all nodes know, though the cart and its rendering stay.
func TestCheckpointsAreNamedWhenAllKnowThem(t *testing.T) {
	var wire atomic.Uint64
	c := stocked(t, Options{Wire: wire.Load}, aged(fresh(t), 100, defaultContextSize))
	for _, known := range []uint64{1, WireCheckpoints, 1} {
		wire.Store(known)
		z, err := c.s.Render(t.Context(), c.id, c.access(), nil, func(_ ID, s *State) Rendering { return headerRendering(c.header(s)) })
		if header := fmt.Sprint(z); err != nil || header == "" || NamesCheckpoints(header) != (known == WireCheckpoints) {
			t.Errorf("where all know %d: %q, %v", known, header, err)
		}
	}
}

// BenchmarkOldCart is what a write takes beside the store, with the context of the last answer.
func BenchmarkOldCart(b *testing.B) {
	for _, residences := range []int{1, 2000} {
		b.Run(fmt.Sprint(residences), func(b *testing.B) {
			s := aged(fresh(b), residences, defaultContextSize)
			c, replica := stocked(b, Options{}, s), newReplicaID()
			for b.Loop() {
				c.echo(c.header(s)).vector(s)
				s = writtenBy(s, replica, defaultContextSize)
				Version(s)
			}
		})
	}
}
