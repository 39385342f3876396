package resident

import (
	"sync"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Rendering is a caller's representation of a state, such as its JSON. It is cached with the cart and shared between
// requests, so it must be immutable.
type Rendering interface {
	Size() int // bytes of memory
}

// RenderFunc makes the rendering of a state.
type RenderFunc = func(rules.ID, *crdt.State) Rendering

// display serializes the rendering of a resident cart. Rendering a long cart is slow, so it has its own lock, which is
// taken before the cart's.
type display struct {
	mu    sync.Mutex
	tally *rules.Tally // nil until the first ReadChange; the cart's lock guards the pointer
}

// UnlockAndRender is like Unlock followed by [Table.Render], but takes no further lock if the rendering is cached.
func (r *Cart) UnlockAndRender(state *crdt.State, render RenderFunc) Rendering {
	cached := r.renderingOfLocked(state)
	r.mu.Unlock()
	if cached != nil {
		return cached
	}
	return r.render(state, render)
}

// Render returns a rendering of state. If the cart is in memory and state is its durable state, the rendering is cached, and
// render is called only if there is none. It does not load the cart.
func (t *Table) Render(id rules.ID, state *crdt.State, render RenderFunc) Rendering {
	if r := t.shard(id).get(id); r != nil {
		return r.render(state, render)
	}
	return render(id, state)
}

// renderingOfLocked returns the cached rendering of state, or nil.
func (r *Cart) renderingOfLocked(state *crdt.State) Rendering {
	if state != r.durable {
		return nil
	}
	return r.rendering
}

// render returns the rendering of state, and caches it if state is the durable one. Concurrent callers wait for the
// first instead of rendering it again. A node that is full during an outage caches nothing, because it could not evict it.
func (r *Cart) render(state *crdt.State, render RenderFunc) Rendering {
	r.display.mu.Lock()
	defer r.display.mu.Unlock()
	r.mu.Lock()
	rendering := r.renderingOfLocked(state)
	r.mu.Unlock()
	if rendering != nil {
		return rendering
	}
	rendering = render(r.id, state)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.durable == state && r.phase != evicted && !r.table.fullDuringOutage() {
		r.rendering = rendering
		r.table.memory.resizeLocked(r)
	}
	return rendering
}

// ReadChange fills v with the difference between two states, from the cart's cached totals. It returns false if the cart is
// not in memory, or if seen is given and is not exactly before.
func (t *Table) ReadChange(v *rules.View, id rules.ID, before, after *crdt.State, seen *rules.Context, limits rules.Limits) bool {
	r := t.shard(id).get(id)
	if r == nil || before == nil {
		return false
	}
	r.display.mu.Lock()
	defer r.display.mu.Unlock()
	tally := r.keepTally()
	if seen != nil && !tally.Shows(seen, before) {
		return false
	}
	tally.ReadChange(v, id, before, after, limits)
	return true
}

func (r *Cart) keepTally() *rules.Tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase == evicted || r.latest.Erased {
		return new(rules.Tally)
	}
	if r.display.tally == nil {
		r.display.tally = new(rules.Tally)
		r.table.memory.resizeLocked(r)
	}
	return r.display.tally
}

// sizeLocked estimates the bytes of memory that d.tally, the cache of the cart's totals, uses for state. It returns 0
// if there is no tally. The caller must hold the cart's lock.
func (d *display) sizeLocked(state *crdt.State) int64 {
	if d.tally == nil {
		return 0
	}
	return int64(rules.TallySize * len(state.Lines))
}
