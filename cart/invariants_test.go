package cart

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/slots"
)

// checkIndex checks that the index has the version of every resident cart, and that the digests match the index.
func checkIndex(t testing.TB, s *Service) {
	t.Helper()
	var ids []rules.ID
	for i := range s.shards {
		ids = append(ids, s.shards[i].residentIDs(func(idleCart) bool { return true })...)
	}
	for _, id := range ids {
		r := s.shard(id).peek(id)
		if r == nil {
			continue
		}
		r.mu.Lock()
		sh := s.shard(r.id)
		sh.mu.Lock()
		if r.phase != evicted && sh.versionLocked(r.id) != store.VersionHash(r.id, r.latest) {
			t.Errorf("the indexed version of %v differs from its resident state", r.id)
		}
		sh.mu.Unlock()
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		var digests [slotsPerShard]uint64
		for id, version := range sh.versionsInLocked(allOfShard) {
			digests[slotInShard(id)] ^= version
			if !sh.keptLocked().has(id) && !sh.inMemoryLocked(id) {
				t.Errorf("%v is indexed, but is neither in memory nor in a kept slot", id)
			}
		}
		if digests != sh.digests {
			t.Errorf("the digests of shard %d do not match its versions", i)
		}
		sh.mu.Unlock()
	}
}

// checkQueues waits until all goroutines are blocked. It then checks that every unsaved change is queued for saving and
// counted in the backlog.
func checkQueues(t testing.TB, s *Service) {
	t.Helper()
	synctest.Wait()
	due := func(id rules.ID) bool {
		f := &s.flusher
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.inspecting > 0 || slices.ContainsFunc(f.queue, func(d dueCart) bool { return d.id == id })
	}
	unsaved := 0
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		switch {
		case r.phase == evicted:
		case r.dirtyLocked() && !r.scheduled && r.queued == notQueued && r.taken == nil:
			t.Errorf("%v is dirty but not queued", r.id)
		case s.mode.defersSaves() && r.scheduled && !due(r.id):
			t.Errorf("%v is marked as scheduled, but is not in the flusher's queue", r.id)
		case s.mode.defersSaves() && r.dirtyLocked() != (r.oldest != nil):
			t.Errorf("%v is counted in the backlog: %v, dirty: %v", r.id, r.oldest != nil, r.dirtyLocked())
		}
		if r.oldest != nil && r.phase != evicted {
			unsaved++
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if !f.scheduled && !f.queued && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.taken && f.needsSaving(g) }) {
				t.Errorf("the fragments of %v are unsaved but not queued", id)
			}
			if s.mode.defersSaves() && f.scheduled && !due(id) {
				t.Errorf("the fragments of %v are marked as scheduled, but are not in the flusher's queue", id)
			}
			if f.unsaved != (s.mode.defersSaves() && !f.allSavedLocked()) {
				t.Errorf("the fragments of %v have unsaved = %v, want the opposite", id, f.unsaved)
			}
			if f.unsaved {
				unsaved++
			}
		}
		sh.mu.Unlock()
	}
	if n := s.flusher.backlog.all().Carts; n != unsaved {
		t.Errorf("the backlog counts %d carts, want %d", n, unsaved)
	}
}

// wantNothingUnsaved checks that all changes are durable and saved, and that the flusher has no work.
func wantNothingUnsaved(t testing.TB, s *Service) {
	t.Helper()
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		if !r.cleanLocked() {
			t.Errorf("%v is not clean: %d pending changes, dirty %v", r.id, len(r.pending), r.dirtyLocked())
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			t.Errorf("%d fragments of %v are left", len(f.deltas), id)
		}
		sh.mu.Unlock()
	}
	f := &s.flusher
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.queue)+len(f.beforeHedge)+len(f.beforeGiveUp)+len(f.extended)+len(f.abandoned)+f.inspecting > 0 {
		t.Errorf("the flusher still has %d queued carts, and changes: %d before the hedge, %d before giving up, %d extended, %d abandoned", len(f.queue), len(f.beforeHedge), len(f.beforeGiveUp), len(f.extended), len(f.abandoned))
	}
	if n := s.flusher.backlog.all().Carts; n > 0 {
		t.Errorf("the backlog counts %d carts, want none", n)
	}
}

// wantQueuesEmpty checks that neither the flusher nor the committer has a cart queued.
func wantQueuesEmpty(t *testing.T, s *Service) {
	t.Helper()
	if idle, _ := s.flusher.idle(); !idle || !s.committer.Drained() {
		t.Error("the flusher or the committer still has work")
	}
}

// residentsOf returns the awake carts, without locking them.
func residentsOf(s *Service) (all []*resident) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, r := range sh.carts {
			all = append(all, r)
		}
		sh.mu.Unlock()
	}
	return all
}

// checkMemory checks that the memory accounting matches the resident carts and fragments, and that no load is left
// over.
func checkMemory(t testing.TB, s *Service) {
	t.Helper()
	var residents, memory int64
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		residents++
		memory += r.size
		if r.phase == evicted || s.shard(r.id).get(r.id) != r || r.size != r.measureLocked() {
			t.Errorf("cart %v: evicted %v, recorded size %d, measured size %d", r.id, r.phase == evicted, r.size, r.measureLocked())
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for k := range sh.slots {
			for id, c := range sh.slots[k].idle.All() {
				residents++
				memory += idleCart(c).size()
				if sh.carts[id] != nil || !sh.keptLocked().has(id) {
					t.Errorf("cart %v is idle, but is also awake or in a slot that is not kept", rules.ID(id))
				}
			}
		}
		for id, f := range sh.fragments {
			memory += sizeFragments
			for _, g := range f.deltas {
				memory += g.size()
				if d := g.delta(); !reflect.DeepEqual(g.span, spanOf(d)) {
					t.Errorf("a fragment of %v contains the events %v, but its span is %v", id, spanOf(d), g.span)
				}
			}
			if f.id != id || len(f.deltas) == 0 {
				t.Errorf("the entry with %d fragments of %v is empty or has the wrong id", len(f.deltas), id)
			}
		}
		if len(sh.loads) > 0 {
			t.Errorf("%d loads are left over", len(sh.loads))
		}
		sh.mu.Unlock()
	}
	if got := s.Stats(); got.Memory != memory || got.Resident != residents {
		t.Errorf("Stats reports %d carts and %d bytes, want %d and %d", got.Resident, got.Memory, residents, memory)
	}
}

// wantNothingLeft checks that memory and the index are empty.
func wantNothingLeft(t *testing.T, s *Service) {
	t.Helper()
	if stats := s.Stats(); stats.Memory != 0 || stats.Resident != 0 {
		t.Errorf("%d carts and %d bytes are still in memory", stats.Resident, stats.Memory)
	}
	if *s.Digests() != [slots.Count]uint64{} {
		t.Error("the index is not empty")
	}
	checkMemory(t, s)
	checkIndex(t, s)
	wantNothingUnsaved(t, s)
}
