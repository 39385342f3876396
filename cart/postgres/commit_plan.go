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
	p        *pending
	before   int64 // the tag of the row that is there, or a first revision where there is none
	checksum int64 // of state; set when it is written
	state    *crdt.State
	replaces bool // something damaged
}

// settled is a fragment that is part of the snapshot or of another fragment, or replaced by the snapshot.
type settled struct {
	id       cart.ID
	checksum int64
}

// unsettled is a delta that becomes a fragment.
type unsettled struct {
	id    cart.ID
	delta *crdt.Delta
}

type plan struct {
	writes    []write
	fragments []unsettled
	settled   []settled
	unchanged []unchangedRow
}

// plan decides what has to be written, from what is remembered of the rows or from the rows.
func (s *Store) plan(ctx context.Context, c conn, all []*pending) (*plan, error) {
	z := &plan{writes: make([]write, 0, len(all))}
	var unknown []*pending
	var ids [][]byte
	s.mu.Lock()
	for _, p := range all {
		k, ok := s.known.get(p.id)
		// The fragments of an erased cart go with its content, so they are read.
		whole := !p.read && p.state != nil && !p.state.Erased && len(p.deltas) == 0
		switch {
		case whole && ok && p.state.VV.Descends(k.vv):
			z.writes = append(z.writes, write{p: p, before: k.tag, state: p.state})
		case whole && !ok && p.absent:
			z.writes = append(z.writes, write{p: p, before: firstRevision(), state: p.state})
		default:
			unknown = append(unknown, p)
			ids = append(ids, p.id[:])
		}
	}
	s.mu.Unlock()
	if len(unknown) == 0 {
		return z, nil
	}
	rows, err := s.readRows(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	for _, p := range unknown {
		s.join(z, p, rows[p.id])
	}
	if !s.Synchronous() {
		z.unchanged = nil // a row that can be read is durable
	}
	slices.SortFunc(z.writes, func(a, b write) int { return bytes.Compare(a.p.id[:], b.p.id[:]) })
	return z, nil
}

// join adds to the plan what has to be written of a cart, given what the database has of it.
func (s *Store) join(z *plan, p *pending, r row) {
	_ = s.noteNewer(p.id, r) // which refuses no commit
	if p.erases(r) && !errors.Is(r.err, cart.ErrNewer) {
		p.state = &crdt.State{Erased: true} // which replaces what is damaged
	}
	switch {
	case errors.Is(r.err, cart.ErrNewer):
		z.keepBeside(p, r)
	case r.err != nil && p.state == nil:
		s.report(p.id, r.err)
		z.keepBeside(p, r)
	default:
		z.joinInto(p, r)
	}
}

// erases reports whether one of the deltas is an erasure, or one of the fragments of a row.
func (p *pending) erases(r row) bool {
	return slices.ContainsFunc(p.deltas, func(d *crdt.Delta) bool { return d.Erased }) ||
		slices.ContainsFunc(r.fragments, func(f fragment) bool { return f.err == nil && f.delta.Erased })
}

// keepBeside plans fragments for all that is pending of a cart whose snapshot stays as it is. A whole state takes the place
// of the fragments that it has outgrown, so that they do not pile up.
func (z *plan) keepBeside(p *pending, r row) {
	for _, d := range p.deltas {
		z.fragments = append(z.fragments, unsettled{p.id, d})
	}
	if p.state == nil {
		return
	}
	z.fragments = append(z.fragments, unsettled{p.id, &crdt.Delta{State: *p.state}})
	for _, f := range r.fragments {
		if f.err == nil && stored.Descends(p.state, &f.delta.State) && !stored.Descends(&f.delta.State, p.state) {
			z.settled = append(z.settled, settled{p.id, f.checksum})
		}
	}
}

// joinInto plans a snapshot with all that can be joined of a cart. Fragments that are newer stay.
func (z *plan) joinInto(p *pending, r row) {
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
			z.settled = append(z.settled, settled{p.id, f.checksum})
		}
	}
	state, gaps := stored.Apply(state, deltas)
	for _, f := range r.fragments {
		if f.err == nil && !slices.Contains(gaps, f.delta) {
			z.settled = append(z.settled, settled{p.id, f.checksum})
		}
	}
	for _, d := range p.deltas {
		if slices.Contains(gaps, d) {
			z.fragments = append(z.fragments, unsettled{p.id, d})
		}
	}
	if state == nil {
		return
	}
	before := tagOf(r.revision, r.checksum)
	if r.state != nil && stored.Descends(r.state, state) {
		z.unchanged = append(z.unchanged, unchangedRow{p, before})
		return
	}
	if r.revision == 0 {
		before = firstRevision()
	}
	z.writes = append(z.writes, write{p: p, before: before, state: state, replaces: replaces})
}

// firstRevision draws the revision of a new row.
func firstRevision() int64 { return 1<<32 + rand.Int64N(1<<62) }
