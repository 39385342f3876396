package rules

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
	"cartd/internal/testutil/property"
)

// writtenBy returns s after replica has set a line. A contextSize of 0 writes no checkpoints, like 0.1.0.
func writtenBy(s *State, replica crdt.ReplicaID, contextSize int) *State {
	e := Editor{Replica: replica, Limits: DefaultLimits, Clock: time.Now, ContextSize: contextSize}
	o, err := e.Apply(context.Background(), s, Request{Steps: []Step{{Command: setN("A", 1)}}})
	if err != nil {
		panic(err)
	}
	return o.State
}

// aged returns s after the given number of new replicas have each written to it.
func aged(s *State, replicas, contextSize int) *State {
	for range replicas {
		s = writtenBy(s, newReplicaID(), contextSize)
	}
	return s
}

func fresh(t testing.TB) *State { return author{t, newReplicaID(), time.Now()}.create(Token{}) }

// header returns the Cart-Context value that is sent with s.
func (c *client) header(s *State) string {
	return string(viewOf(s).AppendContext(nil, DefaultContextSize))
}

func (c *client) echo(header string) *Context {
	c.t.Helper()
	x, err := ParseContext(c.id, header)
	if err != nil {
		c.t.Fatalf("%q: %v", header, err)
	}
	return x
}

// For any sequence of writes and joins across regions, a context always expands to the version vector that it was made
// from, in every state that contains it.
func TestSummariesAreExact(t *testing.T) {
	first := fresh(t)
	c := clientOf(t, shop{}, first)
	property.Check(t, func(r *rapid.T) {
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
			x := c.echo(string(viewOf(s).AppendContext(nil, 1)))
			for _, at := range shown {
				if seen := x.SeenBy(at); seen != at.VV.Descends(s.VV) || seen && !slices.Equal(x.vector(at), s.VV) {
					r.Fatalf("context of %v resolved to %v at state %v; SeenBy = %v", s.VV, x.vector(at), at.VV, seen)
				}
			}
		}
	})
}

func TestOldCartKeepsAShortContext(t *testing.T) {
	young := aged(fresh(t), 1, DefaultContextSize)
	c, s := clientOf(t, shop{}, young), young
	for replicas := range 2000 {
		s = aged(s, 1, DefaultContextSize)
		var v View
		v.Read(c.id, s, DefaultLimits)
		header, whole := c.header(s), string(v.AppendContext(nil, maxContext))
		if header == "" || len(header) > 1<<10 || whole != "" && len(whole) <= 1<<10 && header != whole {
			t.Fatalf("unexpected context after %d replicas: %q", replicas, header)
		}
	}
	stored := len(crdt.AppendState(nil, s)) - len(crdt.AppendState(nil, young))
	t.Logf("the stored cart grew by %d bytes", stored)
	if stored > 64<<10 {
		t.Error("the stored cart grew by more than 64 KiB")
	}
	apart := []*State{s, s, s}
	for replicas := range 60 {
		for i := range apart {
			apart[i] = aged(apart[i], 1, DefaultContextSize)
		}
		if n := len(c.header(crdt.Join(apart[0], crdt.Join(apart[1], apart[2])))); n == 0 || n > 1<<10 {
			t.Fatalf("three regions joined after %d replicas each: got a context of %d bytes, want 1 to 1024", replicas, n)
		}
	}
}

// A cart that 0.1.0 left with a long version vector gets checkpoints at its next write.
func TestCartWithoutCheckpoints(t *testing.T) {
	for replicas, shown := range map[int]bool{200: true, 1500: false} {
		old := aged(fresh(t), replicas, 0)
		c := clientOf(t, shop{}, old)
		if header := c.header(old); (header != "") != shown || len(header) > 3<<10 || hasFormat(header, byCheckpoint) {
			t.Errorf("unexpected context after %d replicas: %q", replicas, header)
		}
		held := c.contextOf(old)
		header := c.header(c.do(addN("A", 10)).State)
		if len(header) > 100 || !hasFormat(header, byCheckpoint) {
			t.Errorf("got context %q after a write, want a short one with checkpoints", header)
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
		t.Errorf("got %d bytes, want at most crdt.MaxString", n)
	}
}

// BenchmarkOldCart measures a write to a cart with many replicas, including the handling of its context but not the
// store.
func BenchmarkOldCart(b *testing.B) {
	for _, replicas := range []int{1, 2000} {
		b.Run(fmt.Sprint(replicas), func(b *testing.B) {
			s := aged(fresh(b), replicas, DefaultContextSize)
			c, replica := clientOf(b, shop{}, s), newReplicaID()
			for b.Loop() {
				c.echo(c.header(s)).vector(s)
				s = writtenBy(s, replica, DefaultContextSize)
				Version(s)
			}
		})
	}
}

func TestStateWithoutCheckpointIsBehindContext(t *testing.T) {
	old := aged(fresh(t), 100, 0)
	c := clientOf(t, shop{}, old)
	x := c.echo(c.header(aged(old, 1, DefaultContextSize)))
	x.vv = nil
	if x.SeenBy(old) {
		t.Error("SeenBy = true for a state without the checkpoint")
	}
}
