package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"cartd/cart"
	"cartd/cart/internal/stored"
)

// This file gives a [stored.Label] to the rows that were written without: by the first release, or while the columns were missing.

const (
	// lacksLabel holds for these rows. It is the condition of an index, so it must not name a column that every write changes.
	// Instead a labelled row has an expires_hour that is one too early, which a purge does not mind, and a copy of it. Whoever
	// writes without a label puts the true hour there, or lastHour for a cart that has none.
	isUnlabeled = "labelled_hour IS DISTINCT FROM coalesce(expires_hour, 0)"
	lastHour    = "2147483647"

	// selectUnlabelled has an order so that the planner takes the index, in which rows lie as they do in the table.
	selectUnlabeled = "SELECT id, state, checksum, CAST(0 AS BIGINT) FROM carts WHERE " + isUnlabeled + " ORDER BY kind LIMIT (SELECT $1::BIGINT)"

	// updateLabels waits for no writer, and leaves revisions alone: no commit has to be tried again for it. It spells lacksLabel
	// in a way that keeps the planner from that index.
	updateLabels = `UPDATE carts SET kind = w.kind, updated_at = w.updated_at, hourly = FALSE, filed_at = w.updated_at,
			expires_hour = expires_hour - 1, labelled_hour = coalesce(expires_hour - 1, 0)
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS w (id, checksum, kind, updated_at)
		WHERE carts.id = w.id AND carts.checksum = w.checksum AND coalesce(labelled_hour <> coalesce(expires_hour, 0), TRUE)
			AND carts.id = ANY (ARRAY (SELECT id FROM carts WHERE id = ANY($1) FOR NO KEY UPDATE SKIP LOCKED))`
)

const (
	labelsPerStep = 256
	labelEvery    = 30 * time.Second
	labelSoon     = 2 * time.Second // while there is no list
)

var errRestoring = errors.New("the carts table is missing its indexes; unless a dump is being restored, run cartd migrate")

// checkTable returns why the table is not fit for lists, or nil: [stored.ErrIndexing] where this store can see to that.
func (s *Store) checkTable(ctx context.Context, c querier) error {
	t, err := readTable(ctx, c)
	if err != nil {
		return err
	}
	s.hasLabelColumns.Store(t.columns)
	switch {
	case t.ready():
		return nil
	case t.restoring():
		return fmt.Errorf("%w: %w", cart.ErrUnlisted, errRestoring)
	case !t.owned || s.opts.ReadOnly:
		return fmt.Errorf("%w: %w", cart.ErrUnlisted, errNotOwner)
	}
	return stored.ErrIndexing
}

// setUpLabels does as much for lists as a start has time for. Carts are kept whatever comes of it.
func (s *Store) setUpLabels(ctx context.Context) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	err := s.checkTable(ctx, s.readers)
	if errors.Is(err, stored.ErrIndexing) && extendTable(ctx, s.config, s.opts, false) == nil {
		err = s.checkTable(ctx, s.readers)
	}
	s.setUnlisted(err)
}

// noteUnlisted takes note of whether an outcome says that carts can be listed, and logs when that changes.
func (s *Store) setUnlisted(err error) {
	if err != nil && !errors.Is(err, cart.ErrUnlisted) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.stats.Unlisted
	s.stats.Unlisted = err
	switch {
	case s.opts.ReadOnly, fmt.Sprint(previous) == fmt.Sprint(err):
	case err == nil:
		s.log.Info("carts can be listed")
	case errors.Is(err, stored.ErrIndexing):
		s.log.Info("indexing carts; listing is unavailable until that finishes")
	default:
		s.log.Warn("carts cannot be listed", "error", err)
	}
}

// labelling keeps the table fit for lists until ctx is done: older nodes may write to it, and an old dump may take its place.
func (s *Store) labelLoop(ctx context.Context) {
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(labelSoon/2 + rand.N(labelSoon)): // not all nodes at once
		}
		if s.hasLabelColumns.Load() && s.Stats().Unlisted == nil && time.Since(last) < labelEvery {
			continue
		}
		if err := s.labelAll(ctx); ctx.Err() == nil {
			s.setUnlisted(err)
		}
		last = time.Now()
	}
}

func (s *Store) labelAll(ctx context.Context) error {
	if err := s.indexLabels(ctx); err != nil {
		return err
	}
	for {
		begin := time.Now()
		rows, err := s.readSnapshots(ctx, selectUnlabeled, labelsPerStep)
		if err == nil && len(rows) > 0 {
			err = s.label(ctx, rows)
		}
		if err != nil || len(rows) < labelsPerStep {
			return err
		}
		select { // half of the time is left to others
		case <-ctx.Done():
		case <-time.After(time.Since(begin)):
		}
	}
}

// indexLabels returns nil once the table has its columns and indexes.
func (s *Store) indexLabels(ctx context.Context) error {
	if err := s.checkListable(ctx); !errors.Is(err, stored.ErrIndexing) {
		return err
	}
	switch err := extendTable(ctx, s.config, s.opts, true); {
	case isSchemaContention(err):
		return stored.ErrIndexing
	case err != nil:
		s.setUnlisted(fmt.Errorf("%w: %w", cart.ErrUnlisted, err))
		select { // each attempt may read all of the table
		case <-ctx.Done():
		case <-time.After(labelEvery):
		}
		return err
	}
	return s.checkListable(ctx)
}

// tableFit is checkTable on a connection for loads.
func (s *Store) checkListable(ctx context.Context) (unfit error) {
	err := s.read(ctx, func(ctx context.Context, c querier) error {
		if unfit = s.checkTable(ctx, c); errors.Is(unfit, cart.ErrUnlisted) {
			return nil
		}
		return unfit
	})
	if err != nil {
		return err
	}
	return unfit
}

// label labels rows, as far as they still are what was read.
func (s *Store) label(ctx context.Context, rows []snapshot) error {
	ids, checksums := make([][]byte, len(rows)), make([]int64, len(rows))
	labels := make([]stored.Label, len(rows))
	for i := range rows {
		ids[i], checksums[i], labels[i] = rows[i].ID[:], rows[i].checksum, stored.LabelOf(rows[i].state)
	}
	kinds, times := columnsOf(labels)
	_, err := s.queryIDs(ctx, updateLabels, ids, checksums, kinds, times)
	return err
}

// columnsOf returns labels as the arrays of a statement.
func columnsOf(labels []stored.Label) (kinds, times []*int64) {
	kinds, times = make([]*int64, len(labels)), make([]*int64, len(labels))
	for i := range labels {
		if l := &labels[i]; l.Kind.Valid {
			kinds[i], times[i] = &l.Kind.Int64, &l.Updated.Int64
		}
	}
	return kinds, times
}
