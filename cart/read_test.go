package cart

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/crdt"
)

type headerRendering string

func (headerRendering) Size() int { return 0 }

func TestConcurrentReadersShareARendering(t *testing.T) {
	c := startWithCart(t, Options{}, agedCart(t, 1))
	state, err := c.s.Read(t.Context(), c.id, c.access(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var renderings atomic.Int64
	render := func(rules.ID, *crdt.State) Rendering {
		renderings.Add(1)
		runtime.Gosched() // let other readers arrive during the rendering
		return headerRendering("")
	}
	var requests sync.WaitGroup
	for range 20 {
		requests.Go(func() { c.s.RenderState(c.id, state, render) })
		requests.Go(func() {
			if _, err := c.s.Render(t.Context(), c.id, c.access(), nil, render); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	if renderings.Load() != 1 {
		t.Errorf("got %d renderings of one state, want 1", renderings.Load())
	}
}

// textRendering is a Rendering whose size is its length.
type textRendering string

func (r textRendering) Size() int { return len(r) }

// A rendering is cached until its cart changes or becomes idle, and counts as memory meanwhile.
func TestRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{})
		c := create(t, s, addN("A", 1))
		renderings := 0
		render := func(id rules.ID, state *crdt.State) Rendering {
			if id != c.id {
				t.Errorf("render was called for the wrong cart %v", id)
			}
			renderings++
			return textRendering(strings.Repeat("x", 1000*int(quantityOf(state, "A"))))
		}
		want := func(quantity, times int) {
			t.Helper()
			for range 2 {
				rendering, err := s.Render(t.Context(), c.id, c.access(), nil, render)
				if err != nil || rendering.Size() != 1000*quantity || renderings != times {
					t.Errorf("Render: error %v, size %d, %d renderings so far", err, rendering.Size(), renderings)
				}
			}
			checkMemory(t, s)
		}
		before := s.Stats().Memory
		want(1, 1)
		if more := s.Stats().Memory - before; more != 1000 {
			t.Errorf("the rendering counts as %d bytes, want 1000", more)
		}
		c.do(addN("A", 2))
		checkMemory(t, s)
		want(3, 2)
		synctest.Sleep(3 * idleTicks * tick)
		checkMemory(t, s)
		want(3, 3)
		if _, err := s.Render(t.Context(), c.id, Access{}, nil, render); !isNotFound(err) {
			t.Errorf("Render without a token: got %v, want ErrNotFound", err)
		}
	})
}
