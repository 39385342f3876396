package cart

import (
	"context"
	"sync"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Rendering is a caller's representation of a state, such as its JSON. It is cached with the cart and shared between
// requests, so it must be immutable.
type Rendering interface {
	Size() int // bytes of memory
}

// display serializes the rendering of a resident cart. Rendering a long cart is slow, so it has its own lock, which is
// taken before the resident's.
type display struct {
	mu    sync.Mutex
	tally *rules.Tally // nil until the first ReadChange; the resident's lock guards the pointer
}

// Render is like [Service.Read], but returns a rendering of the state. It calls render only if there is no cached
// rendering, because the cart has changed or was idle.
func (s *Service) Render(ctx context.Context, id rules.ID, a Access, c *rules.Context, render func(rules.ID, *crdt.State) Rendering) (Rendering, error) {
	r, err := s.read(ctx, id, a, c)
	if err != nil {
		blank, err := s.blankCart(ctx, id, a, s.maskAsNotFound(ctx, id, a, c, err))
		if err != nil {
			return nil, err
		}
		return render(id, blank), nil
	}
	state := s.visibleState(r.durable, a)
	kept := r.renderingOfLocked(state)
	r.mu.Unlock()
	if kept != nil {
		return kept, nil
	}
	return r.render(state, render), nil
}

// RenderState is like [Service.Render], for a state that the caller already has.
func (s *Service) RenderState(id rules.ID, state *crdt.State, render func(rules.ID, *crdt.State) Rendering) Rendering {
	if r := s.shard(id).get(id); r != nil {
		return r.render(state, render)
	}
	return render(id, state)
}

// renderingOfLocked returns the cached rendering of state, or nil.
func (r *resident) renderingOfLocked(state *crdt.State) Rendering {
	if state != r.durable || r.checkpointed != r.service.usesCheckpoints(state) {
		return nil
	}
	return r.rendering
}

// render returns the rendering of state, and caches it if state is the durable one. Concurrent callers wait for the
// first instead of rendering it again.
func (r *resident) render(state *crdt.State, render func(rules.ID, *crdt.State) Rendering) Rendering {
	r.display.mu.Lock()
	defer r.display.mu.Unlock()
	r.mu.Lock()
	rendering, checkpointed := r.renderingOfLocked(state), r.service.usesCheckpoints(state)
	r.mu.Unlock()
	if rendering != nil {
		return rendering
	}
	rendering = render(r.id, state)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.durable == state && r.phase != evicted {
		r.rendering, r.checkpointed = rendering, checkpointed
		r.service.memory.resizeLocked(r)
	}
	return rendering
}

// ReadChange fills v with the state after, omitting the lines that are unchanged since before. It includes all lines if
// before is nil, or if seen is given and is not exactly before, because the client could not reconstruct the rest.
func (s *Service) ReadChange(v *rules.View, id rules.ID, before, after *crdt.State, seen *rules.Context) {
	r := s.shard(id).get(id)
	if r == nil || before == nil || !r.readChange(v, before, after, seen) {
		v.Read(id, after, s.limits)
	}
}

func (r *resident) readChange(v *rules.View, before, after *crdt.State, seen *rules.Context) bool {
	r.display.mu.Lock()
	defer r.display.mu.Unlock()
	tally := r.keepTally()
	if seen != nil && !tally.Shows(seen, before) {
		return false
	}
	tally.ReadChange(v, r.id, before, after, r.service.limits)
	return true
}

func (r *resident) keepTally() *rules.Tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase == evicted || r.latest.Erased {
		return new(rules.Tally)
	}
	if r.display.tally == nil {
		r.display.tally = new(rules.Tally)
		r.service.memory.resizeLocked(r)
	}
	return r.display.tally
}

// sizeLocked estimates the tally's bytes of memory for state. The caller must hold the resident's lock.
func (d *display) sizeLocked(state *crdt.State) int64 {
	if d.tally == nil {
		return 0
	}
	return int64(rules.TallySize * len(state.Lines))
}
