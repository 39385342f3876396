package resident

import (
	"reflect"
	"slices"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Inspector lets the tests of package cart examine and disturb a [Table]. No other code may use it.
type Inspector struct{ t *Table }

// Inspect returns the Table's Inspector.
func (t *Table) Inspect() Inspector { return Inspector{t} }

// Snapshot is what a [Table] has of one cart.
type Snapshot struct {
	Awake, Idle, NonOwned bool
	Indexed               bool
	Version               uint64 // in the index
	Fragments             int

	// These are set only if the cart is resident.
	Replica              crdt.ReplicaID
	Latest, Durable      *crdt.State
	Clean, Dirty, Behind bool
	Size                 int64
	Pending              int
}

// Cart returns a snapshot of a cart, without waking it.
func (in Inspector) Cart(id rules.ID) (s Snapshot) {
	sh := in.t.shard(id)
	sh.mu.Lock()
	s.Awake = sh.carts[id] != nil
	s.Idle = sh.idleLocked(id) != nil
	s.NonOwned = sh.nonOwned[id] != nil
	_, s.Indexed = sh.slot(id).versions.Get(id)
	s.Version = sh.versionLocked(id)
	if f := sh.fragments[id]; f != nil {
		s.Fragments = len(f.deltas)
	}
	sh.mu.Unlock()
	if r := sh.peek(id); r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		s.Replica, s.Size = r.replica, r.size
		s.Pending = len(r.pending)
		s.Latest, s.Durable = r.latest, r.durable
		s.Clean, s.Dirty, s.Behind = r.cleanLocked(), r.dirtyLocked(), r.behindLocked()
	}
	return s
}

// Awake returns the ids of the awake carts.
func (in Inspector) Awake() (ids []rules.ID) {
	in.eachCart(func(r *Cart) { ids = append(ids, r.id) })
	return ids
}

// Escalating returns the number of changes that the flusher watches.
func (in Inspector) Escalating() int { return len(in.t.queue.Watched()) }

// SkipTicks makes all carts older.
func (in Inspector) SkipTicks(n int64) { in.t.ticks.Add(n) }

// TendIdle makes the unused carts of all shards idle.
func (in Inspector) TendIdle() { in.t.tendIdle(0, source.Shards) }

// Trim enforces the memory budget, and reports whether it succeeded.
func (in Inspector) Trim() bool { return in.t.trim() }

// EvictOne evicts a clean cart whose id starts with the given byte, and reports whether it found one.
func (in Inspector) EvictOne(shard byte) bool { return in.t.evictOne(&in.t.shards[shard]) }

// eachCart calls visit for each awake cart, with the cart's lock held.
func (in Inspector) eachCart(visit func(*Cart)) {
	for i := range in.t.shards {
		for _, r := range in.t.shards[i].residents() {
			r.mu.Lock()
			visit(r)
			r.mu.Unlock()
		}
	}
}

// eachShard calls visit for each shard, with the shard's lock held.
func (in Inspector) eachShard(visit func(*shard)) {
	for i := range in.t.shards {
		sh := &in.t.shards[i]
		sh.mu.Lock()
		visit(sh)
		sh.mu.Unlock()
	}
}

// Errorf reports a violated invariant.
type Errorf = func(format string, args ...any)

// CheckIndex checks that the index has the version of every resident cart, and that the digests match the index.
func (in Inspector) CheckIndex(errorf Errorf) {
	for i := range in.t.shards {
		sh := &in.t.shards[i]
		for _, id := range sh.residentIDs(func(idleCart) bool { return true }) {
			r := sh.peek(id)
			if r == nil {
				continue
			}
			r.mu.Lock()
			sh.mu.Lock()
			if r.phase != evicted && sh.versionLocked(id) != store.VersionHash(id, r.latest) {
				errorf("the indexed version of %v differs from its resident state", id)
			}
			sh.mu.Unlock()
			r.mu.Unlock()
		}
	}
	in.eachShard(func(sh *shard) {
		var digests [slotsPerShard]uint64
		for id, version := range sh.versionsInLocked(allOfShard) {
			digests[slotInShard(id)] ^= version
			if !sh.keptLocked().has(id) && !sh.inMemoryLocked(id) {
				errorf("%v is indexed, but is neither in memory nor in a kept slot", id)
			}
		}
		if digests != sh.digests {
			errorf("the digests of a shard are %x, but its versions give %x", sh.digests, digests)
		}
	})
}

// CheckQueues checks that every unsaved change is queued for saving and counted in the backlog. The Table must be at rest.
func (in Inspector) CheckQueues(errorf Errorf) {
	t := in.t
	deferred := t.Mode.DefersSaves()
	unsaved := 0
	in.eachCart(func(r *Cart) {
		switch {
		case r.dirtyLocked() && !r.scheduled && !r.committingLocked():
			errorf("%v is dirty but not queued", r.id)
		case deferred && r.scheduled && !t.queue.Has(r.id):
			errorf("%v is marked as scheduled, but is not in the flusher's queue", r.id)
		case deferred && r.dirtyLocked() != (r.oldest != nil):
			errorf("%v is counted in the backlog: %v, dirty: %v", r.id, r.oldest != nil, r.dirtyLocked())
		}
		if r.oldest != nil {
			unsaved++
		}
	})
	in.eachShard(func(sh *shard) {
		for id, f := range sh.fragments {
			waiting := slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.taken && f.needsSaving(g) })
			if waiting && !f.scheduled && !f.queued {
				errorf("the fragments of %v are unsaved but not queued", id)
			}
			if deferred && f.scheduled && !t.queue.Has(id) {
				errorf("the fragments of %v are marked as scheduled, but are not in the flusher's queue", id)
			}
			if f.unsaved != (deferred && !f.allSavedLocked()) {
				errorf("the fragments of %v have unsaved = %v, want the opposite", id, f.unsaved)
			}
			if f.unsaved {
				unsaved++
			}
		}
	})
	if n := t.backlog.All().Carts; n != unsaved {
		errorf("the backlog counts %d carts, want %d", n, unsaved)
	}
}

// CheckSaved checks that all changes are durable and saved, and that the flusher has no work.
func (in Inspector) CheckSaved(errorf Errorf) {
	in.eachCart(func(r *Cart) {
		if !r.cleanLocked() {
			errorf("%v is not clean: %d pending changes, dirty %v", r.id, len(r.pending), r.dirtyLocked())
		}
	})
	in.eachShard(func(sh *shard) {
		for id, f := range sh.fragments {
			errorf("%d fragments of %v are left", len(f.deltas), id)
		}
	})
	if idle, _ := in.t.queue.Idle(); !idle || in.Escalating() > 0 {
		errorf("the flusher's queue is empty: %v; it watches %d changes", idle, in.Escalating())
	}
	if n := in.t.backlog.All().Carts; n > 0 {
		errorf("the backlog counts %d carts, want none", n)
	}
}

// CheckMemory checks that the memory accounting matches the resident carts and fragments, and that no load is left over.
func (in Inspector) CheckMemory(errorf Errorf) {
	var residents, memory, abandoned int64
	in.eachCart(func(r *Cart) {
		residents++
		memory += r.size
		for _, c := range r.pending {
			abandoned += c.size
		}
		listed := r.phase != evicted && in.t.shard(r.id).awake(r.id) == r
		if !listed || r.size != r.measureLocked() {
			errorf("cart %v: listed %v, recorded size %d, measured size %d", r.id, listed, r.size, r.measureLocked())
		}
	})
	in.eachShard(func(sh *shard) {
		for k := range sh.slots {
			for id, c := range sh.slots[k].idle.All() {
				residents++
				memory += idleCart(c).size()
				if sh.carts[id] != nil || !sh.keptLocked().has(id) {
					errorf("cart %v is idle, but is also awake or in a slot that is not kept", rules.ID(id))
				}
			}
		}
		for id, f := range sh.fragments {
			memory += sizeFragments
			for _, g := range f.deltas {
				memory += g.size()
				if d := g.delta(); !reflect.DeepEqual(g.span, spanOf(d)) {
					errorf("a fragment of %v contains the events %v, but its span is %v", id, spanOf(d), g.span)
				}
			}
			if f.id != id || len(f.deltas) == 0 {
				errorf("the entry with %d fragments of %v is empty or has the wrong id", len(f.deltas), id)
			}
		}
		if len(sh.loads) > 0 {
			errorf("%d loads are left over", len(sh.loads))
		}
	})
	if got := in.t.memory.abandoned.Load(); got != abandoned {
		errorf("abandoned changes count as %d bytes, want %d", got, abandoned)
	}
	memory += abandoned
	if got := in.t.Stats(); got.Memory != memory || got.Resident != residents {
		errorf("Stats reports %d carts and %d bytes, want %d and %d", got.Resident, got.Memory, residents, memory)
	}
}
