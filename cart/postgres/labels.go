package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/retry"
)

// A row has no [stored.Label] if version 0.1.0 wrote it, or if the label columns were missing at the time. The
// store labels such rows in the background.

const (
	// isUnlabeled is the SQL condition for a row whose label is missing or stale. It is the predicate of the index
	// carts_awaiting_label, so it must not use a column that every write changes. Instead, a labeled write stores an expires_hour that
	// is one hour early, which is harmless to the purge, and copies it to labelled_hour. An unlabeled write stores the
	// true hour, or lastHour if the cart does not expire, so that the two columns differ.
	isUnlabeled = "labelled_hour IS DISTINCT FROM coalesce(expires_hour, 0)"
	lastHour    = "2147483647"

	// selectUnlabeled has an ORDER BY to make the planner use the partial index, whose rows are in table order.
	selectUnlabeled = "SELECT " + staleColumns + "FROM carts WHERE " + isUnlabeled +
		" ORDER BY kind LIMIT (SELECT $1::BIGINT)"

	// updateLabels skips locked rows and leaves revisions unchanged, so it never waits for a commit or makes one retry.
	// It spells the isUnlabeled condition differently, to keep the planner from using the partial index.
	updateLabels = `UPDATE carts SET kind = w.kind, updated_at = w.updated_at, hourly = FALSE, filed_at = w.updated_at,
			expires_hour = expires_hour - 1, labelled_hour = coalesce(expires_hour - 1, 0)
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS w (id, checksum, kind, updated_at)
		WHERE carts.id = w.id AND carts.checksum = w.checksum AND coalesce(labelled_hour <> coalesce(expires_hour, 0), TRUE)
			AND ` + isUnlocked
	isUnlocked = "carts.id = ANY (ARRAY (SELECT id FROM carts WHERE id = ANY($1) FOR NO KEY UPDATE SKIP LOCKED))"
)

const (
	labelsPerStep = 256
	labelEvery    = 30 * time.Second
	labelSoon     = 2 * time.Second // interval while listing is unavailable
)

// setUnlisted records whether carts can be listed, and logs changes. It ignores errors that do not wrap
// store.ErrUnlisted.
func (s *Store) setUnlisted(err error) {
	if err != nil && !errors.Is(err, store.ErrUnlisted) {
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
		s.log.Warn("carts cannot be listed; other requests are not affected; fix the cause in the error, and the node rechecks by itself",
			"error", err)
	}
}

// labelLoop maintains the additions to the schema and the labels until ctx is done. It has to keep running, because an old
// dump may replace the table, and a node that has not yet noticed the columns writes rows without labels.
func (s *Store) labelLoop(ctx context.Context) {
	for last := time.Now(); ; {
		if !retry.Sleep(ctx, labelSoon/2+rand.N(labelSoon)) { // jitter, so that nodes do not run in step
			return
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
	if err := s.keepExtended(ctx); err != nil {
		return err
	}
	if err := s.labelSelected(ctx, selectUnlabeled); err != nil || !s.hasEmailIndex.Load() {
		return err
	}
	return s.labelSelected(ctx, selectUnhashed)
}

// labelSelected labels all rows that selectStale finds.
func (s *Store) labelSelected(ctx context.Context, selectStale string) error {
	for {
		begin := time.Now()
		rows, err := s.readSnapshots(ctx, selectStale, labelsPerStep)
		if err == nil && len(rows) > 0 {
			err = s.label(ctx, rows)
		}
		if err != nil || len(rows) < labelsPerStep {
			return err
		}
		retry.Sleep(ctx, time.Since(begin)) // sleep as long as the step took, to leave the database half of the time
	}
}

// label writes the labels of the given rows, skipping those that have changed since they were read.
func (s *Store) label(ctx context.Context, rows []snapshot) error {
	ids, checksums := make([][]byte, len(rows)), make([]int64, len(rows))
	labels := make([]stored.Label, len(rows))
	for i := range rows {
		r, err := s.withState(ctx, rows[i])
		if err != nil {
			return err
		}
		ids[i] = rows[i].ID[:]
		checksums[i] = r.checksum
		labels[i] = stored.LabelOf(r.state)
	}
	kinds, times := columnsOf(labels)
	statement, args := updateLabels, []any{ids, checksums, kinds, times}
	if s.hasEmailIndex.Load() {
		statement, args = updateHashes, append(args, hashesOf(labels))
	}
	_, err := s.queryIDs(ctx, statement, args...)
	return err
}

// columnsOf converts labels to the array arguments of a statement.
func columnsOf(labels []stored.Label) (kinds, times []*int64) {
	kinds, times = make([]*int64, len(labels)), make([]*int64, len(labels))
	for i := range labels {
		if l := &labels[i]; l.Kind.Valid {
			kinds[i], times[i] = &l.Kind.Int64, &l.Updated.Int64
		}
	}
	return kinds, times
}

// maxHourly is how many carts a store indexes by the hour alone, per hour.
//
// An update that changes no indexed column costs the server about half as much. A rewritten row is therefore indexed
// under the hour of its last write instead of the exact time. List has to sort all such rows of an hour, so their
// number is bounded.
const maxHourly = 1 << 14

// hourlyCarts is the set of carts that are indexed by the hour alone during the current hour.
type hourlyCarts struct {
	hour int64
	ids  map[rules.ID]struct{}
}

// tryAdd adds a cart to the set unless the set is full, and reports whether the cart is in it. The set is cleared every
// hour.
func (h *hourlyCarts) tryAdd(id rules.ID, now time.Time) bool {
	if hour := startOfHour(now.UnixMilli()); h.ids == nil || hour != h.hour {
		*h = hourlyCarts{hour, make(map[rules.ID]struct{})}
	}
	if len(h.ids) < maxHourly {
		h.ids[id] = struct{}{}
	}
	_, ok := h.ids[id]
	return ok
}

func startOfHour(ms int64) int64 { return ms - ms%stored.MillisecondsPerHour }
