package cart

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
	"cartd/crdt"
)

func TestOneRenderingForAll(t *testing.T) {
	c := stocked(t, Options{}, aged(t, 1))
	state, err := c.s.Read(t.Context(), c.id, c.access(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var outcome atomic.Int64
	render := func(rules.ID, *crdt.State) Rendering {
		outcome.Add(1)
		runtime.Gosched() // others come meanwhile
		return headerRendering("")
	}
	var asking sync.WaitGroup
	for range 20 {
		asking.Go(func() { c.s.RenderState(c.id, state, render) })
		asking.Go(func() {
			if _, err := c.s.Render(t.Context(), c.id, c.access(), nil, render); err != nil {
				t.Error(err)
			}
		})
	}
	if asking.Wait(); outcome.Load() != 1 {
		t.Errorf("%d renderings of one state", outcome.Load())
	}
}
