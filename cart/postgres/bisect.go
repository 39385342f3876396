package postgres

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/internal/base/pg"
)

// rejections collects the carts that the server rejects individually during one commit, while it accepts the rest of
// the batch. The cause can be a constraint, a trigger, a corrupt page or a row lock.
type rejections struct {
	carts       map[rules.ID]error // the server's error for each cart
	statementOK bool               // the server has accepted an empty upsert, so errors are due to the data
}

// commitOrBisectLocked commits carts. If the server rejects the batch because of its data, it bisects the batch,
// records the offending carts in rejected and commits the others. The caller must hold s.writeMu.
func (s *Store) commitOrBisectLocked(ctx context.Context, all []*cartChanges, rejected *rejections) error {
	err := s.commitLocked(ctx, all)
	switch {
	case err == nil:
		return nil
	case pg.IsTimeout(err) && ctx.Err() == nil:
		return s.handleTimeoutLocked(ctx, all, rejected, err)
	case !pg.IsRejection(err):
		return err
	case !rejected.statementOK:
		if err := s.inProbeTx(ctx, s.tryEmptyUpsert); err != nil {
			s.reset() // new connections notice if the tables were replaced
			return err
		}
		rejected.statementOK = true
		return s.commitOrBisectLocked(ctx, all, rejected) // retry, in case the cause was a stale prepared statement
	case len(all) > 1:
		half := len(all) / 2
		if err := s.commitOrBisectLocked(ctx, all[:half], rejected); err != nil {
			return err
		}
		return s.commitOrBisectLocked(ctx, all[half:], rejected)
	}
	rejected.carts[all[0].id] = err
	return nil
}

// handleTimeoutLocked continues a commit whose statement timed out with err. If locked rows are the cause, it rejects
// these carts and commits the others. Otherwise it treats the server as slow: it lowers the statement limit, or marks a
// single cart as slow, and returns err instead of waiting for further timeouts. The caller must hold s.writeMu.
func (s *Store) handleTimeoutLocked(ctx context.Context, all []*cartChanges, rejected *rejections, err error) error {
	if !pg.IsClientTimeout(err) {
		if ended, _ := s.reaper.Reap(ctx); ended { // the reaper's own loop reports errors
			return err // the caller retries sooner than it would for a rejected cart
		}
		free, err := s.skipLockedRowsLocked(ctx, all, rejected)
		switch {
		case err != nil || len(free) == 0:
			return err
		case len(free) < len(all):
			return s.commitOrBisectLocked(ctx, free, rejected)
		}
	}
	if len(all) == 1 {
		s.markSlowLocked(all[0].id)
	} else {
		s.limit = halfOf(all)
		s.suspects = make(map[rules.ID]bool, len(all))
		for _, p := range all {
			s.suspects[p.id] = true
		}
	}
	return err
}

// commitSlowLocked commits the carts that caused earlier timeouts, one per statement. A cart is rejected if it times
// out while the server still accepts an empty upsert. The caller must hold s.writeMu.
func (s *Store) commitSlowLocked(ctx context.Context, slow []*cartChanges, rejected *rejections) error {
	if len(slow) == 0 {
		return nil
	}
	free, err := s.skipLockedRowsLocked(ctx, slow, rejected)
	if err != nil {
		return err
	}
	var timeoutErr error
	for _, i := range rand.Perm(len(free)) {
		id := free[i].id
		if timeoutErr != nil { // wait for at most one timeout per commit
			rejected.carts[id] = timeoutErr
			continue
		}
		err := s.commitOrBisectLocked(ctx, free[i:i+1], rejected)
		switch {
		case err == nil && rejected.carts[id] == nil:
			delete(s.slow, id)
		case err == nil:
		case !pg.IsTimeout(err) || s.inProbeTx(ctx, s.tryEmptyUpsert) != nil:
			return err
		default:
			rejected.carts[id], timeoutErr = err, err
		}
	}
	return nil
}

// markSlowLocked makes later commits write the cart separately, after all others. The caller must hold s.writeMu.
func (s *Store) markSlowLocked(id rules.ID) {
	if len(s.slow) >= maxCachedRows {
		clear(s.slow)
	}
	s.slow[id] = true
}

// inProbeTx runs query in a transaction that has a 100 ms lock timeout and is always rolled back.
func (s *Store) inProbeTx(ctx context.Context, query func(context.Context, pgx.Tx) error) error {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	tx, err := s.writers.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(ctx) }()
	if _, err := tx.Exec(ctx, "SELECT set_config('lock_timeout', '100ms', true)"); err != nil {
		return err
	}
	return query(ctx, tx)
}

// tryEmptyUpsert runs the upsert without any carts. An error means that the problem is not a particular cart but, for
// example, a missing privilege, an altered table or a table lock.
func (s *Store) tryEmptyUpsert(ctx context.Context, tx pgx.Tx) error {
	var none []int64
	queries, args := s.logQueries(tx, nil, []any{[][]byte{}, none, [][]byte{}, none, none, none, none})
	_, err := tx.Exec(ctx, followedBy(upsert, queries), args...)
	return err
}

// errLocked is the rejection reason for a cart whose row another transaction has locked.
var errLocked = errors.New("the cart's row is locked by another transaction")

// selectLocked returns the ids in $1 whose rows another transaction has locked.
const selectLocked = `WITH free AS (SELECT id FROM carts WHERE id = ANY($1) FOR NO KEY UPDATE SKIP LOCKED)
	SELECT id FROM carts WHERE id = ANY($1) AND id NOT IN (SELECT id FROM free)`

// skipLockedRowsLocked returns the carts whose rows are not locked. It records the others as rejected and slow. An
// error means that no cart can be written. The caller must hold s.writeMu.
func (s *Store) skipLockedRowsLocked(ctx context.Context, all []*cartChanges, rejected *rejections) (free []*cartChanges, err error) {
	ids := make([][]byte, len(all))
	for i, p := range all {
		ids[i] = p.id[:]
	}
	locked := make(map[rules.ID]bool)
	err = s.inProbeTx(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if err := s.tryEmptyUpsert(ctx, tx); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, selectLocked, ids)
		if err != nil {
			return err
		}
		var b []byte
		_, err = pgx.ForEachRow(rows, []any{&b}, func() error {
			locked[rules.ID(b)] = true
			return nil
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, p := range all {
		if locked[p.id] {
			rejected.carts[p.id] = errLocked
			s.markSlowLocked(p.id)
			s.reaper.Schedule()
		} else {
			free = append(free, p)
		}
	}
	return free, nil
}
