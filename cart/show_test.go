package cart

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
	"cartd/crdt"
)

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
	if requests.Wait(); renderings.Load() != 1 {
		t.Errorf("got %d renderings of one state, want 1", renderings.Load())
	}
}
