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
func (s *Store) Landmarks() *Landmarks { return s.landmarks.Load() }

// Emptied reports whether the database was emptied and not accepted since, as it was seen last. It asks nobody.
func (s *Store) Emptied() bool { return !s.Landmarks().Emptied.IsZero() }

// Inspect finds out whether the database was emptied since the last call, and leaves a note of it there. It is to be called
// every second or so, and keeps [Store.Size] up to date.
func (s *Store) Inspect(ctx context.Context) error {
	v, is, err := s.inspect(ctx)
	if err == nil && is.Emptied.IsZero() != v.noted().Emptied.IsZero() {
		note := is
		if is.Emptied.IsZero() { // the rows are back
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
	errJustCame = errors.New("postgres: the cart has just been stored")
	errForeign  = errors.New("postgres: this node last used another database")
)

// RuleOut returns nil where a cart that Load did not find cannot have been lost with all others, and else cart.ErrEmptied, or
// why that is not known.
func (s *Store) RuleOut(ctx context.Context, id cart.ID) error {
	v, is, err := s.inspect(ctx, id[:])
	switch {
	case err != nil:
		return fmt.Errorf("postgres: inspect: %w", err)
	case !is.Emptied.IsZero():
		return cart.ErrEmptied
	case is.foreign && !s.opts.Replicated: // a node of a region also serves its peers' requests, which must not fail for this
		return errForeign
	case slices.ContainsFunc(v.found, func(r Landmark) bool { return slices.Equal(r.ID, id[:]) }):
		return errJustCame // perhaps by a restore that has ended since
	}
	return nil
}

// Accept tells all stores of the database that it has the carts that it is to have, also those that have not noticed yet
// that it was emptied. It reports whether one had.
func (s *Store) Accept(ctx context.Context) (emptied bool, err error) {
	v, err := s.survey(ctx, s.Landmarks(), nil)
	if err == nil {
		err = s.writeEmptiedNote(ctx, acceptance(), replaceAlways)
	}
	if err != nil {
		return false, fmt.Errorf("postgres: accept: %w", err)
	}
	return !v.noted().Emptied.IsZero(), nil
}

func acceptance() *Landmarks { return &Landmarks{Accepted: rand.Text()} }

// inspect surveys the database, and returns what it is known by from now on.
func (s *Store) inspect(ctx context.Context, ids ...[]byte) (v *survey, is *Landmarks, err error) {
	was := s.Landmarks()
	if v, err = s.survey(ctx, was, ids); err != nil {
		return nil, nil, err
	}
	return v, s.adopt(was, v), nil
}

// inspectFirst compares the database with [Options.Landmarks] before the first commit. Afterwards an empty replacement would
// have carts, and look like an unrelated database. If it fails, the next inspection makes the comparison.
func (s *Store) inspectFirst(ctx context.Context) {
	was := s.opts.Landmarks
	if was == nil {
		return
	}
	ctx, cancel := s.patience(ctx)
	defer cancel()
	if v, err := s.surveyOn(ctx, s.readers, was, nil); err == nil {
		s.adopt(was, v)
	}
}

// adopt replaces the landmarks from before a survey with those that follow from it, and returns the new ones.
func (s *Store) adopt(was *Landmarks, v *survey) *Landmarks {
	is := v.judge(was)
	switch {
	case !s.landmarks.CompareAndSwap(was, is), is.Emptied.IsZero() == was.Emptied.IsZero():
	case is.foreign:
	case is.Emptied.IsZero():
		s.log.Info("the database counts as whole again")
	default:
		s.log.Error("the database was emptied: carts that no node has are unavailable until it is restored or accepted")
		s.emptyings.Add(1)
		s.mu.Lock()
		s.known = memory{} // so that rows are written anew with revisions that owe nothing to those before
		s.mu.Unlock()
	}
	return is
}

// judge returns the landmarks that follow those from before the survey.
func (v *survey) judge(was *Landmarks) *Landmarks {
	note, is := v.noted(), v.Landmarks
	switch {
	case !note.Emptied.IsZero() && !note.standIn(v):
		is = note
	case note.Accepted != "" && note.Accepted != was.Accepted:
	case v.first && was.lostIn(v) && !was.mayPrecede(v):
		is = *was
		is.Emptied, is.foreign = time.Time{}, true
		return &is
	case was.lostIn(v):
		if is = *was; is.Emptied.IsZero() {
			is.Emptied = v.now
		}
	}
	is.Incarnation, is.Database, is.Accepted, is.foreign = v.Incarnation, v.Database, note.Accepted, false
	return &is
}

// noted returns what the note says. One that cannot be read is none, and is replaced like any other.
func (v *survey) noted() (note Landmarks) {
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
