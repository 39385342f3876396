package postgres

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

// write is a snapshot to be written.
type write struct {
	p           *cartChanges
	expectedTag int64 // the tag of the row that is there, or a first revision where there is none
	checksum    int64 // of state; set when it is written
	state       *crdt.State
	replaces    bool // something damaged
}

// settled is a fragment that is part of the snapshot or of another fragment, or replaced by the snapshot.
type fragmentKey struct {
	id       cart.ID
	checksum int64
}

// unsettled is a delta that becomes a fragment.
type newFragment struct {
	id    cart.ID
	delta *crdt.Delta
}

type plan struct {
	writes    []write
	fragments []newFragment
	obsolete  []fragmentKey
	unchanged []unchangedRow
}

// plan decides what has to be written, from what is remembered of the rows or from the rows.
func (s *Store) plan(ctx context.Context, c conn, all []*cartChanges) (*plan, error) {
	pl := &plan{writes: make([]write, 0, len(all))}
	var unknown []*cartChanges
	var ids [][]byte
	s.mu.Lock()
	for _, p := range all {
		k, ok := s.cache.get(p.id)
		// The fragments of an erased cart go with its content, so they are read.
		whole := !p.mustRead && p.state != nil && !p.state.Erased && len(p.deltas) == 0
		switch {
		case whole && ok && p.state.VV.Descends(k.vv):
			pl.writes = append(pl.writes, write{p: p, expectedTag: k.tag, state: p.state})
		case whole && !ok && p.absent:
			pl.writes = append(pl.writes, write{p: p, expectedTag: firstRevision(), state: p.state})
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
		pl.unchanged = nil // a row that can be read is durable
	}
	slices.SortFunc(pl.writes, func(a, b write) int { return bytes.Compare(a.p.id[:], b.p.id[:]) })
	return pl, nil
}

// join adds to the plan what has to be written of a cart, given what the database has of it.
func (s *Store) planCart(pl *plan, p *cartChanges, r row) {
	_ = s.trackNewer(p.id, r) // which refuses no commit
	if p.erases(r) && !errors.Is(r.err, cart.ErrNewer) {
		p.state = &crdt.State{Erased: true} // which replaces what is damaged
	}
	switch {
	case errors.Is(r.err, cart.ErrNewer):
		pl.addFragments(p, r)
	case r.err != nil && p.state == nil:
		s.markDamaged(p.id, r.err)
		pl.addFragments(p, r)
	default:
		pl.addSnapshot(p, r)
	}
}

// erases reports whether one of the deltas is an erasure, or one of the fragments of a row.
func (p *cartChanges) erases(r row) bool {
	return slices.ContainsFunc(p.deltas, func(d *crdt.Delta) bool { return d.Erased }) ||
		slices.ContainsFunc(r.fragments, func(f fragment) bool { return f.err == nil && f.delta.Erased })
}

// keepBeside plans fragments for all that is pending of a cart whose snapshot stays as it is. A whole state takes the place
// of the fragments that it has outgrown, so that they do not pile up.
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

// joinInto plans a snapshot with all that can be joined of a cart. Fragments that are newer stay.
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
	deltas := p.deltas
	for _, f := range r.fragments {
		if f.err == nil {
			deltas = append(slices.Clip(deltas), f.delta)
		} else if errors.Is(f.err, cart.ErrDamaged) && (p.state != nil || state != nil && state.Erased) {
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
	pl.writes = append(pl.writes, write{p: p, expectedTag: before, state: state, replaces: replaces})
}

// firstRevision draws the revision of a new row.
func firstRevision() int64 { return 1<<32 + rand.Int64N(1<<62) }
