package cart

import (
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// stored reports whether the store has all of them that it is to have.
func (f *fragments) stored() bool { return !slices.ContainsFunc(f.deltas, f.lacks) }

// lacks reports whether the store is to have a fragment and does not: a file of this node's own gets nothing that is not
// safe of carts that are not in memory, for it could not tell it apart.
func (f *fragments) lacks(g fragment) bool {
	return !g.saved && (g.safe || f.shard.service.mode.commitIsSafe())
}

// lack notes that the store lacks something of them.
func (f *fragments) lack() {
	if s := f.shard.service; s.mode.defersSaves() && !f.lacked {
		f.lacked, f.since = true, s.clock.Elapsed()
		s.flusher.backlog.add(f.since)
	}
}

// list has the fragments saved in time. The shard is locked.
func (f *fragments) list() {
	s := f.shard.service
	switch {
	case f.queued || f.listed || f.stored():
	case s.mode.defersSaves():
		f.listed = true
		s.flusher.add(s.flusher.due(f.id, max(f.since, f.takenAt)))
	default:
		f.queued = true
		s.committer.Enqueue(f)
	}
}

// flush has the committer take the fragments of a cart, if it has any.
func (sh *shard) flush(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f := sh.fragments[id]
	if f == nil {
		return
	}
	f.listed = false
	if !f.queued {
		f.queued = true
		sh.service.committer.Enqueue(f)
	}
}

func (f *fragments) CartID() rules.ID { return f.id }

// refused keeps what was taken as it was before.
func (f *fragments) Rejected(why error) (apart bool) {
	f.shard.mu.Lock()
	defer f.shard.mu.Unlock()
	f.shard.service.tellRefused(f.id, f.rejected, why)
	apart = !f.queued
	f.queued, f.rejected = true, true
	for i := range f.deltas {
		f.deltas[i].taken = false
	}
	clear(f.taken)
	return apart
}

func (f *fragments) Take(batch []store.Change) []store.Change {
	f.shard.mu.Lock()
	defer f.shard.mu.Unlock()
	f.queued = false
	f.takenAt = f.shard.service.clock.Elapsed()
	f.taken = f.taken[:0]
	for i := range f.deltas {
		g := &f.deltas[i]
		if !f.lacks(*g) {
			continue
		}
		g.taken = true
		d := g.delta()
		f.taken = append(f.taken, d)
		batch = append(batch, store.Change{ID: f.id, Delta: d})
	}
	return batch
}

// saved lets go what was taken, unless the cart is being loaded.
func (f *fragments) Saved() {
	sh := f.shard
	s := sh.service
	sh.mu.Lock()
	if f.rejected {
		f.rejected = false
		s.tellTaken(f.id)
	}
	for i := range f.deltas {
		g := &f.deltas[i]
		g.saved, g.taken = g.saved || g.taken, false
	}
	f.release()
	if f.lacked { // by what came since
		s.flusher.backlog.move(f.since, f.takenAt)
		f.since = f.takenAt
	}
	f.list()
	r := sh.carts[f.id]
	sh.mu.Unlock()
	for _, d := range f.taken {
		m := watermark{base: d.Base, stored: extentOf(&d.State)}
		if r != nil { // it became resident in the meantime
			r.applyWatermark(m)
		}
		if s.mode.defersSaves() {
			s.replicator.Mark(f.id, m.encode())
		}
	}
	clear(f.taken)
}
