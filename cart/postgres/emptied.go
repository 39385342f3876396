package postgres

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Landmarks returns the most recently observed fingerprint of the database, without querying it. The caller must not
// modify the result.
func (s *Store) Landmarks() *Landmarks { return s.fingerprint.Load() }

// Emptied reports whether the database has been emptied and not accepted since. It uses the most recent observation and
// does not query the database.
func (s *Store) Emptied() bool { return !s.Landmarks().Emptied.IsZero() }

// Inspect checks whether the database has been emptied since the last call, and records the result in the database for
// other nodes. It also refreshes [Store.Size] and [Store.Responsive], and records that a node uses the server's timeline.
// Call it about once a second.
func (s *Store) Inspect(ctx context.Context) error {
	v, current, err := s.inspect(ctx)
	s.recordInspection(err)
	if err == nil && current.Emptied.IsZero() != v.parsedNote().Emptied.IsZero() {
		note := current
		if current.Emptied.IsZero() { // the rows have been restored
			note = acceptance()
		} else {
			err = s.forgetProgress(ctx)
		}
		if err == nil {
			err = s.writeEmptiedNote(ctx, note, replaceIfExpected, v.note)
		}
	}
	if err != nil {
		return fmt.Errorf("postgres: inspect: %w", err)
	}
	s.recordTimeline(ctx)
	s.measure(ctx)
	return nil
}

var (
	errJustStored = errors.New("postgres: the cart was stored during the lookup")
	errForeign    = errors.New("postgres: this node last used another database")
)

// RuleOut confirms that a cart which Load did not find really does not exist. It returns [store.ErrEmptied] if the cart
// may have been lost when the database was emptied, and another error if that cannot be determined.
func (s *Store) RuleOut(ctx context.Context, id rules.ID) error {
	v, err := s.inspectIntact(ctx, id)
	if err == nil && v.hasSnapshot(id) {
		return errJustStored // for example by a restore that has just finished
	}
	return err
}

// Absent returns the ids that have neither a snapshot nor a fragment. It fails like [Store.RuleOut] if the database may have
// lost carts. One statement reads both the carts and the fingerprint, so no loss or restore can come between the two.
func (s *Store) Absent(ctx context.Context, ids []rules.ID) ([]rules.ID, error) {
	v, err := s.inspectIntact(ctx, ids...)
	if err != nil {
		return nil, err
	}

	isStored := func(id rules.ID) bool { return v.hasSnapshot(id) || v.hasFragment(id) }
	return slices.DeleteFunc(slices.Clone(ids), isStored), nil
}

// inspectIntact is like inspect, but fails if a cart's absence from the database does not prove that the cart does not exist.
func (s *Store) inspectIntact(ctx context.Context, ids ...rules.ID) (*observation, error) {
	v, current, err := s.inspect(ctx, bytesOf(ids)...)
	switch {
	case err != nil:
		return nil, fmt.Errorf("postgres: inspect: %w", err)
	case !current.Emptied.IsZero():
		return nil, store.ErrEmptied
	case current.foreign && !s.opts.Replicated: // a clustered node also serves its peers' requests, which must not fail because of this
		return nil, errForeign
	}
	return v, nil
}

// Accept declares the database's current contents complete. This affects all stores that use the database, including
// those that have not yet noticed that it was emptied. Accept reports whether any store had marked the database as
// emptied.
func (s *Store) Accept(ctx context.Context) (emptied bool, err error) {
	v, err := s.observe(ctx, s.Landmarks(), nil)
	if err == nil { // no node may have noticed the loss
		err = s.forgetProgress(ctx)
	}
	if err == nil {
		err = s.writeEmptiedNote(ctx, acceptance(), replaceAlways)
	}
	if err != nil {
		return false, fmt.Errorf("postgres: accept: %w", err)
	}
	return !v.parsedNote().Emptied.IsZero(), nil
}

func acceptance() *Landmarks { return &Landmarks{Accepted: rand.Text()} }

// inspect observes the database, updates the store's fingerprint, and returns the observation and the new fingerprint.
func (s *Store) inspect(ctx context.Context, ids ...[]byte) (v *observation, current *Landmarks, err error) {
	previous := s.Landmarks()
	v, err = s.observe(ctx, previous, ids)
	if err != nil {
		return nil, nil, err
	}
	return v, s.adopt(previous, v), nil
}

// inspectFirst compares the database with [Options.Landmarks] before the first commit. After a commit, an empty
// replacement would have carts and look like an unrelated database. If the comparison fails, the next inspection makes
// it.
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

// adopt replaces the previous fingerprint with the one that follows from the observation v, and returns the new one. It
// logs when the database becomes emptied or recovers.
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
		s.cache = rowCache{} // so that rewritten rows get fresh random revisions, unrelated to the lost rows
		s.mu.Unlock()
	}
	return current
}

// nextFingerprint derives the new fingerprint from the previous one and this observation. It decides whether the
// database is emptied, accepted or foreign.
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
		current = *previous
		if current.Emptied.IsZero() {
			current.Emptied = v.now
		}
	}
	current.Incarnation = v.Incarnation
	current.Database = v.Database
	current.Accepted = note.Accepted
	current.foreign = false
	return &current
}

// parsedNote decodes the emptied note. An unreadable note counts as absent, and is overwritten like any other.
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
