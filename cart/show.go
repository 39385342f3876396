package cart

import (
	"context"
	"sync"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Rendering is what a caller makes of a state to show it. It is kept with the cart and may be handed out to many.
type Rendering interface {
	Size() int // in memory, in bytes
}

// display is where a resident cart is prepared to be shown. That takes a while for a long one, so it has a lock of its own,
// which is taken before the cart's.
type display struct {
	mu    sync.Mutex
	tally *rules.Tally // where a client has asked for a change alone; the cart's lock guards the pointer
}

// Render is Read for who wants the rendering of the state, not the state: it calls render only where the cart has changed
// since, or was not asked for in a while.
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

// RenderState is Render for a state that the caller has been handed.
func (s *Service) RenderState(id rules.ID, state *crdt.State, render func(rules.ID, *crdt.State) Rendering) Rendering {
	if r := s.shard(id).get(id); r != nil {
		return r.render(state, render)
	}
	return render(id, state)
}

// renderingOf returns the rendering that is kept of a state, or nil. r.mu is locked.
func (r *resident) renderingOfLocked(state *crdt.State) Rendering {
	if state != r.durable || r.checkpointed != r.service.usesCheckpoints(state) {
		return nil
	}
	return r.rendering
}

// render returns the rendering of a state. Of many who ask for the durable one at once, the first makes it.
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

// ReadChange fills v with a cart after a change, without the lines that are as they were before it. A client that tells what
// it has seen, and has not seen just that earlier state, could not make up the rest: then v has all lines, as where before is nil.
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

// size estimates the memory that is kept for a cart in some state, in bytes. The cart's lock is held.
func (d *display) sizeLocked(state *crdt.State) int64 {
	if d.tally == nil {
		return 0
	}
	return int64(rules.TallySize * len(state.Lines))
}
