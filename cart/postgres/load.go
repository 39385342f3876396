package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
)

// selectShared is selectRows for loads that share a statement. It returns NULL in place of a snapshot above 32 KiB, and
// one NULL for all fragments of a cart. The response therefore has little more than 2 MiB, and no cart can hold up the
// others. The server knows a value's length without reading the value.
const selectShared = `SELECT id, revision, CASE WHEN octet_length(state) <= 32768 THEN state END, checksum, ` + pg.IsSynchronous + `
	FROM carts WHERE id = ANY($1)
	UNION ALL SELECT DISTINCT id, CAST(0 AS BIGINT), CAST(NULL AS BYTEA), CAST(0 AS BIGINT), ` + pg.IsSynchronous + `
	FROM fragments WHERE id = ANY($1)`

// Load returns the join of all committed changes of a cart. It is interrupted if ctx is done. The error wraps
// [store.ErrUnavailable] if the database is currently unavailable.
func (s *Store) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	r, err := s.loadRow(ctx, id)
	if pg.IsCorrupt(err) {
		err = damaged(id, "cannot read its rows: %w", err)
		s.markDamaged(id, err)
	}
	if err == nil {
		err = s.trackNewer(id, r)
	}
	if err != nil {
		return nil, fmt.Errorf("postgres: load: %w", err)
	}
	state, gapCount, err := r.load(id)
	switch {
	case errors.Is(err, rules.ErrNotFound):
		s.clearDamaged(id)
		return nil, err
	case s.opts.Replicated && errors.Is(err, store.ErrIncomplete):
		s.logGaps(id, len(r.fragments))
		return nil, fmt.Errorf("postgres: load: %w", err)
	case err != nil:
		s.markDamaged(id, err)
		return nil, fmt.Errorf("postgres: load: %w", err)
	}
	s.clearDamaged(id)
	s.logGaps(id, gapCount)
	return state, nil
}

// loadRow reads the row of a cart through the load queue. Each load has its own timeout and passes the circuit breaker
// by itself, so the time in the queue counts toward both.
func (s *Store) loadRow(ctx context.Context, id rules.ID) (r row, err error) {
	err = s.withBreaker(ctx, func() (err error) {
		ctx := ctx
		if !s.endsInTime(ctx) { // a further context is a noticeable part of a load's CPU time
			var cancel context.CancelFunc
			ctx, cancel = s.withTimeout(ctx)
			defer cancel()
		}
		var shared bool
		r, shared, err = s.loads.load(ctx, id)
		if !shared {
			return err
		}
		if r.omitted || pg.IsRejection(err) { // another cart, on a corrupt page, may have caused the rejection
			var rows map[rules.ID]row
			rows, err = s.readForLoads(ctx, []rules.ID{id})
			r = rows[id]
		}
		return err
	})
	return r, err
}

// endsInTime reports whether ctx has a deadline that makes withTimeout unnecessary.
func (s *Store) endsInTime(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) <= s.opts.ConnectTimeout+s.opts.StatementTimeout
}

// readForLoads runs the statement of one or more loads. If there are several, it may omit rows.
func (s *Store) readForLoads(ctx context.Context, ids []rules.ID) (rows map[rules.ID]row, err error) {
	err = s.readers.RetryIfBroken(ctx, func(ctx context.Context) (err error) {
		if len(ids) == 1 {
			rows, err = s.queryRows(ctx, s.readers, 1, selectRow, ids[0][:])
		} else {
			rows, err = s.queryRows(ctx, s.readers, len(ids), selectShared, bytesOf(ids))
		}
		return err
	})
	return rows, err
}
