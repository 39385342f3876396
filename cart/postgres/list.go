package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// selectListed returns the first $6 rows of kind $1 between two positions. $7 is the start of the lower position's
// hour. For hourly rows, it sorts as many whole hours as are needed to get $6 rows.
//
// The limit is hidden in a subquery, so that the planner walks the index. If its statistics predicted fewer rows than
// the limit, it might otherwise fetch and sort all rows.
const (
	selectListed = `(SELECT ` + listedColumns + exactRows + ` ORDER BY filed_at %[1]s, id %[1]s` + hiddenLimit + `)
		UNION ALL SELECT ` + listedColumns + hourlyRows + `
			AND filed_at = ANY (ARRAY (SELECT DISTINCT filed_at FROM (` + firstHours + `) AS hours))
		ORDER BY updated_at %[1]s, id %[1]s` + hiddenLimit

	// smallState omits a large state, because many of them do not fit in memory. selectOmitted reads one when it is needed.
	smallState    = "CASE WHEN length(state) <= 32768 THEN state END"
	listedColumns = "id, " + smallState + ", checksum, updated_at "
	staleColumns  = "id, " + smallState + ", checksum, CAST(0 AS BIGINT) "
	selectOmitted = "SELECT id, state, checksum, CAST(0 AS BIGINT) FROM carts WHERE id = $1"

	exactRows   = "FROM carts WHERE kind = $1 AND NOT hourly AND (filed_at, id) > ($2, $3) AND (filed_at, id) < ($4, $5)"
	hourlyRows  = "FROM carts WHERE kind = $1 AND hourly AND (updated_at, id) > ($2, $3) AND (updated_at, id) < ($4, $5)"
	firstHours  = "SELECT filed_at " + hourlyRows + " AND filed_at BETWEEN $7 AND $4 ORDER BY filed_at %[1]s" + hiddenLimit
	hiddenLimit = " LIMIT (SELECT $6::BIGINT)"
)

// List returns a page of carts. Like Versions, it ignores fragments.
func (s *Store) List(ctx context.Context, q store.Query) (carts []store.Listed, next *store.Position, err error) {
	var unlabeled []snapshot
	err = s.checkListable(ctx)
	if err == nil {
		unlabeled, err = s.remainingStale(ctx, selectUnlabeled)
	}
	if !errors.Is(err, stored.ErrIndexing) || s.Stats().Unlisted == nil { // do not overwrite a more specific reason
		s.setUnlisted(err)
	}
	byHash := q.Email != "" && s.hasEmailIndex.Load()
	if err == nil && byHash {
		var unhashed []snapshot
		unhashed, err = s.remainingStale(ctx, selectUnhashed)
		unlabeled = append(unlabeled, unhashed...)
	}
	var l stored.Listing
	if err == nil {
		l, err = s.listing(ctx, q, unlabeled, byHash)
	}
	if err == nil {
		carts, next, err = l.Page(q)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("postgres: list: %w", err)
	}
	return carts, next, nil
}

// remainingStale returns all rows that selectStale finds. If there are labelsPerStep or more, it first labels rows for up
// to stored.LabelWait, and returns stored.ErrIndexing if that is not enough.
func (s *Store) remainingStale(ctx context.Context, selectStale string) (_ []snapshot, err error) {
	for begin := time.Now(); err == nil; {
		var rows []snapshot
		rows, err = s.readSnapshots(ctx, selectStale, labelsPerStep)
		if err != nil || len(rows) < labelsPerStep {
			return rows, err
		}
		if s.opts.ReadOnly || time.Since(begin) > stored.LabelWait {
			return nil, stored.ErrIndexing
		}
		err = s.label(ctx, rows)
	}
	return nil, err
}

func (s *Store) listing(ctx context.Context, q store.Query, unlabeled []snapshot, byHash bool) (l stored.Listing, _ error) {
	states := make(map[rules.ID]*crdt.State)
	omitted := make(map[rules.ID]bool)
	for _, row := range unlabeled {
		r, err := s.withState(ctx, row)
		if err != nil {
			return l, err
		}
		if !stored.Matches(r.state, q) {
			continue
		}

		l.Unindexed = append(l.Unindexed, store.Listed{ID: r.ID, State: r.state}.Position())
		if row.omitted {
			omitted[r.ID] = true
		} else {
			states[r.ID] = r.state
		}
	}
	direction := "ASC"
	if q.NewestFirst {
		direction = "DESC"
	}
	l.Indexed = func(span stored.Span, limit int) ([]store.Position, error) {
		statement, key := selectListed, startOfHour(span.Low.Updated)
		if byHash {
			statement, key = selectByEmail, stored.EmailHash(q.Email).Int64
		}
		rows, err := s.readSnapshots(ctx, fmt.Sprintf(statement, direction),
			int16(q.Kind), span.Low.Updated, span.Low.ID[:], span.High.Updated, span.High.ID[:], limit, key)
		positions := make([]store.Position, len(rows))
		for i, r := range rows {
			positions[i] = r.Position
			if r.omitted {
				omitted[r.ID] = true
			}
			if stored.Matches(r.state, q) { // a search without the index must not keep every cart
				states[r.ID] = r.state
			}
		}
		return positions, err
	}
	l.Load = func(id rules.ID) (*crdt.State, error) {
		if !omitted[id] {
			return states[id], nil
		}
		r, err := s.readWhole(ctx, id)
		return r.state, err
	}
	return l, nil
}

// withState returns r, or reads the row again if its state was omitted.
func (s *Store) withState(ctx context.Context, r snapshot) (snapshot, error) {
	if !r.omitted {
		return r, nil
	}
	return s.readWhole(ctx, r.ID)
}

// readWhole reads a row of any size. The state is nil if the row no longer exists.
func (s *Store) readWhole(ctx context.Context, id rules.ID) (snapshot, error) {
	rows, err := s.readSnapshots(ctx, selectOmitted, id[:])
	if err != nil || len(rows) == 0 {
		return snapshot{Position: store.Position{ID: id}}, err
	}
	return rows[0], nil
}

// snapshot is a row of the carts table.
type snapshot struct {
	store.Position // according to the row's label
	checksum       int64
	state          *crdt.State // nil if the row is damaged or newer, or if omitted is set
	omitted        bool        // see smallState
}

// readSnapshots runs a query that returns id, state, checksum and updated_at.
func (s *Store) readSnapshots(ctx context.Context, statement string, args ...any) (all []snapshot, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, statement, args...)
		if err == nil {
			all, err = pgx.CollectRows(rows, s.scanSnapshot)
		}
		return err
	})
	return all, err
}

func (s *Store) scanSnapshot(from pgx.CollectableRow) (r snapshot, err error) {
	var id, encoded []byte
	if err := from.Scan(&id, &encoded, &r.checksum, &r.Updated); err != nil {
		return r, err
	}
	copy(r.ID[:], id)
	if encoded == nil {
		r.omitted = true
		return r, nil
	}
	r.state, err = stored.Decode(r.ID, "snapshot", encoded, r.checksum, crdt.DecodeState)
	switch {
	case errors.Is(err, store.ErrNewer):
		s.newer.Add(s.log, r.ID, err)
	case err != nil:
		s.markDamaged(r.ID, err)
	}
	return r, nil
}
