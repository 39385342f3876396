package postgres

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
)

// Landmarks returns those that were seen last, which must not be changed. It asks nobody.
func (s *Store) Landmarks() *Landmarks { return s.fingerprint.Load() }

// Emptied reports whether the database was emptied and not accepted since, as it was seen last. It asks nobody.
func (s *Store) Emptied() bool { return !s.Landmarks().Emptied.IsZero() }

// Inspect finds out whether the database was emptied since the last call, and leaves a note of it there. It is to be called
// every second or so, and keeps [Store.Size] up to date.
func (s *Store) Inspect(ctx context.Context) error {
	v, current, err := s.inspect(ctx)
	if err == nil && current.Emptied.IsZero() != v.parsedNote().Emptied.IsZero() {
		note := current
		if current.Emptied.IsZero() { // the rows are back
			note = acceptance()
		}
		err = s.writeEmptiedNote(ctx, note, replaceIfExpected, v.note)
	}
	if err != nil {
		return fmt.Errorf("postgres: inspect: %w", err)
	}
	s.measure(ctx)
	return nil
}

var (
	errJustStored = errors.New("postgres: the cart was stored during the lookup")
	errForeign    = errors.New("postgres: this node last used another database")
)

// RuleOut returns nil where a cart that Load did not find cannot have been lost with all others, and else cart.ErrEmptied, or
// why that is not known.
func (s *Store) RuleOut(ctx context.Context, id cart.ID) error {
	v, current, err := s.inspect(ctx, id[:])
	switch {
	case err != nil:
		return fmt.Errorf("postgres: inspect: %w", err)
	case !current.Emptied.IsZero():
		return cart.ErrEmptied
	case current.foreign && !s.opts.Replicated: // a node of a region also serves its peers' requests, which must not fail for this
		return errForeign
	case slices.ContainsFunc(v.found, func(r Landmark) bool { return slices.Equal(r.ID, id[:]) }):
		return errJustStored // perhaps by a restore that has ended since
	}
	return nil
}

// Accept tells all stores of the database that it has the carts that it is to have, also those that have not noticed yet
// that it was emptied. It reports whether one had.
func (s *Store) Accept(ctx context.Context) (emptied bool, err error) {
	v, err := s.observe(ctx, s.Landmarks(), nil)
	if err == nil {
		err = s.writeEmptiedNote(ctx, acceptance(), replaceAlways)
	}
	if err != nil {
		return false, fmt.Errorf("postgres: accept: %w", err)
	}
	return !v.parsedNote().Emptied.IsZero(), nil
}

func acceptance() *Landmarks { return &Landmarks{Accepted: rand.Text()} }

// inspect surveys the database, and returns what it is known by from now on.
func (s *Store) inspect(ctx context.Context, ids ...[]byte) (v *observation, current *Landmarks, err error) {
	previous := s.Landmarks()
	if v, err = s.observe(ctx, previous, ids); err != nil {
		return nil, nil, err
	}
	return v, s.adopt(previous, v), nil
}

// inspectFirst compares the database with [Options.Landmarks] before the first commit. Afterwards an empty replacement would
// have carts, and look like an unrelated database. If it fails, the next inspection makes the comparison.
func (s *Store) inspectFirst(ctx context.Context) {
	previous := s.opts.Landmarks
	if previous == nil {
		return
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	if v, err := s.observeOn(ctx, s.readers, previous, nil); err == nil {
		s.adopt(previous, v)
	}
}

// adopt replaces the landmarks from before a survey with those that follow from it, and returns the new ones.
func (s *Store) adopt(previous *Landmarks, v *observation) *Landmarks {
	current := v.nextFingerprint(previous)
	switch {
	case !s.fingerprint.CompareAndSwap(previous, current), current.Emptied.IsZero() == previous.Emptied.IsZero():
	case current.foreign:
	case current.Emptied.IsZero():
		s.log.Info("the database is no longer marked as emptied")
	default:
		s.log.Error("the database was emptied; carts that are on no node are unavailable until you run cartd restore or cartd database accept")
		s.timesEmptied.Add(1)
		s.mu.Lock()
		s.cache = rowCache{} // so that rows are written anew with revisions that owe nothing to those before
		s.mu.Unlock()
	}
	return current
}

// judge returns the landmarks that follow those from before the survey.
func (v *observation) nextFingerprint(previous *Landmarks) *Landmarks {
	note, current := v.parsedNote(), v.Landmarks
	switch {
	case !note.Emptied.IsZero() && !note.anyRowIn(v):
		current = note
	case note.Accepted != "" && note.Accepted != previous.Accepted:
	case v.first && previous.lostIn(v) && !previous.mayPrecede(v):
		current = *previous
		current.Emptied, current.foreign = time.Time{}, true
		return &current
	case previous.lostIn(v):
		if current = *previous; current.Emptied.IsZero() {
			current.Emptied = v.now
		}
	}
	current.Incarnation, current.Database, current.Accepted, current.foreign = v.Incarnation, v.Database, note.Accepted, false
	return &current
}

// noted returns what the note says. One that cannot be read is none, and is replaced like any other.
func (v *observation) parsedNote() (note Landmarks) {
	if json.Unmarshal(v.note, &note) != nil {
		return Landmarks{}
	}
	return note
}

// writeEmptiedNote stores a fingerprint, as JSON, in the emptied note. A node that finds the database emptied writes the old
// fingerprint there, for nodes that never saw it. Accepting the database replaces that with an acceptance, for nodes that still
// hold the old fingerprint.
func (s *Store) writeEmptiedNote(ctx context.Context, note *Landmarks, condition noteCondition, args ...any) error {
	encoded, err := json.Marshal(note)
	if err != nil {
		return err
	}
	return s.writeNote(ctx, emptiedNote, encoded, condition, args...)
}
