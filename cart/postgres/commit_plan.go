package postgres

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// write is a snapshot that a commit plans to write.
type write struct {
	p           *cartChanges
	expectedTag int64 // tag of the existing row, or a random first revision if there is none
	checksum    int64 // checksum of state; set when the row is written
	state       *crdt.State
	replaces    bool           // the write replaces a damaged snapshot or fragment
	reviews     []store.Review // what to enqueue with the snapshot
}

// fragmentKey is the primary key of a fragment. A plan lists the keys of obsolete fragments, which the snapshot or
// another fragment includes or replaces.
type fragmentKey struct {
	id       rules.ID
	checksum int64
}

// newFragment is a delta that a commit plans to store as a fragment.
type newFragment struct {
	id    rules.ID
	delta *crdt.Delta
}

type plan struct {
	writes    []write
	fragments []newFragment
	obsolete  []fragmentKey
	unchanged []unchangedRow
}

// plan decides which snapshots and fragments to write or delete. It uses the row cache if possible, and reads the
// remaining rows from the database.
func (s *Store) plan(ctx context.Context, c conn, all []*cartChanges) (*plan, error) {
	pl := &plan{writes: make([]write, 0, len(all))}
	var unknown []*cartChanges
	var ids [][]byte
	s.mu.Lock()
	for _, p := range all {
		k, ok := s.cache.get(p.id)
		// A tombstone always needs a read, because the cart's fragments must be deleted too.
		whole := !p.mustRead && p.state != nil && !p.state.Erased && len(p.deltas) == 0
		supersedesCached := whole && ok && p.state.VV.Descends(k.vv)
		switch {
		case supersedesCached && !becomesCustomerCart(k.kind, p.state):
			pl.writes = append(pl.writes, write{p: p, expectedTag: k.tag, state: p.state, reviews: store.Reviews(p.id, p.state, p.state)})
		case whole && !ok && p.absent:
			pl.writes = append(pl.writes, write{p: p, expectedTag: firstRevision(), state: p.state, reviews: store.Reviews(p.id, nil, p.state)})
		default:
			unknown = append(unknown, p)
			ids = append(ids, p.id[:])
		}
	}
	s.mu.Unlock()
	if len(unknown) == 0 {
		return pl, nil
	}
	rows, err := s.readRows(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	for _, p := range unknown {
		s.planCart(pl, p, rows[p.id])
	}
	if !s.Synchronous() {
		pl.unchanged = nil // without a synchronous standby, a visible row is already durable
	}
	slices.SortFunc(pl.writes, func(a, b write) int { return bytes.Compare(a.p.id[:], b.p.id[:]) })
	return pl, nil
}

// planCart adds the writes for one cart to the plan, given the cart's stored data r.
func (s *Store) planCart(pl *plan, p *cartChanges, r row) {
	_ = s.trackNewer(p.id, r) // newer data does not fail a commit
	if p.erases(r) && !errors.Is(r.err, store.ErrNewer) {
		p.state = &crdt.State{Erased: true} // a full state can replace a damaged snapshot
	}
	switch {
	case errors.Is(r.err, store.ErrNewer):
		pl.addFragments(p, r)
	case r.err != nil && p.state == nil:
		s.markDamaged(p.id, r.err)
		pl.addFragments(p, r)
	default:
		pl.addSnapshot(p, r)
	}
}

// erases reports whether any of p's deltas or r's fragments is an erasure.
func (p *cartChanges) erases(r row) bool {
	return slices.ContainsFunc(p.deltas, func(d *crdt.Delta) bool { return d.Erased }) ||
		slices.ContainsFunc(r.fragments, func(f fragment) bool { return f.err == nil && f.delta.Erased })
}

// addFragments plans to store all changes of a cart as fragments, because its snapshot cannot be modified. A full state
// replaces the fragments that it strictly includes, so that they do not accumulate.
func (pl *plan) addFragments(p *cartChanges, r row) {
	for _, d := range p.deltas {
		pl.fragments = append(pl.fragments, newFragment{p.id, d})
	}
	if p.state == nil {
		return
	}
	pl.fragments = append(pl.fragments, newFragment{p.id, &crdt.Delta{State: *p.state}})
	for _, f := range r.fragments {
		if f.err == nil && stored.Descends(p.state, &f.delta.State) && !stored.Descends(&f.delta.State, p.state) {
			pl.obsolete = append(pl.obsolete, fragmentKey{p.id, f.checksum})
		}
	}
}

// becomesCustomerCart reports whether a cart of the kind before is now a customer cart for the first time. If so, its
// reviews depend on the state that it replaces.
func becomesCustomerCart(before rules.Kind, now *crdt.State) bool {
	return before != rules.CustomerCart && rules.KindOf(now) == rules.CustomerCart
}

// addSnapshot plans to write the join of the stored snapshot, the new changes and all applicable fragments. Deltas with
// a missing base become or remain fragments. Fragments written by a later release are left alone.
func (pl *plan) addSnapshot(p *cartChanges, r row) {
	state := r.state
	switch {
	case p.state == nil:
	case state == nil || stored.Descends(p.state, state):
		state = p.state
	default:
		state = crdt.Join(state, p.state)
	}
	replaces := r.err != nil
	erased := state != nil && state.Erased
	replacesDamage := p.state != nil || erased
	deltas := p.deltas
	for _, f := range r.fragments {
		if f.err == nil {
			deltas = append(slices.Clip(deltas), f.delta)
		} else if errors.Is(f.err, store.ErrDamaged) && replacesDamage {
			replaces = true
			pl.obsolete = append(pl.obsolete, fragmentKey{p.id, f.checksum})
		}
	}
	state, gaps := stored.Apply(state, deltas)
	for _, f := range r.fragments {
		if f.err == nil && !slices.Contains(gaps, f.delta) {
			pl.obsolete = append(pl.obsolete, fragmentKey{p.id, f.checksum})
		}
	}
	for _, d := range p.deltas {
		if slices.Contains(gaps, d) {
			pl.fragments = append(pl.fragments, newFragment{p.id, d})
		}
	}
	if state == nil {
		return
	}
	before := tagOf(r.revision, r.checksum)
	if r.state != nil && stored.Descends(r.state, state) {
		pl.unchanged = append(pl.unchanged, unchangedRow{p, before})
		return
	}
	if r.revision == 0 {
		before = firstRevision()
	}
	reviewed := r.state
	if replaces && !state.Erased { // a review that found the cart damaged has given up
		reviewed = nil
	}
	pl.writes = append(pl.writes, write{
		p:           p,
		expectedTag: before,
		state:       state,
		replaces:    replaces,
		reviews:     store.Reviews(p.id, reviewed, state),
	})
}

// firstRevision returns a random revision for a new row.
func firstRevision() int64 { return 1<<32 + rand.Int64N(1<<62) }
