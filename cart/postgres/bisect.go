package postgres

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"

	"cartd/cart"
)

// sieve is what a commit has found of carts that the server does not take while it takes others: for what is in them, as
// a constraint or a trigger of somebody's says, or a page of the table that cannot be read; or because somebody keeps
// their rows locked.
type rejections struct {
	carts       map[cart.ID]error // why, of each
	statementOK bool              // the server takes the statement of a commit, if not what it was given
}

// sift commits carts. Where some are refused for what is in them it finds out which, by halves, and commits the others.
func (s *Store) commitOrBisect(ctx context.Context, all []*cartChanges, rejected *rejections) error {
	err := s.commit(ctx, all)
	switch {
	case err == nil:
		return nil
	case isTimeout(err) && ctx.Err() == nil:
		return s.handleTimeout(ctx, all, rejected, err)
	case !isRejection(err):
		return err
	case !rejected.statementOK:
		if err := s.inProbeTx(ctx, s.tryEmptyUpsert); err != nil {
			s.reset() // who connects anew notices when other tables have come in the place of these
			return err
		}
		rejected.statementOK = true
		return s.commitOrBisect(ctx, all, rejected) // it may have been a plan that was out of date, and is made anew
	case len(all) > 1:
		half := len(all) / 2
		if err := s.commitOrBisect(ctx, all[:half], rejected); err != nil {
			return err
		}
		return s.commitOrBisect(ctx, all[half:], rejected)
	}
	rejected.carts[all[0].id] = err
	return nil
}

// siftLate goes on after a commit of carts that took too long, which err says. Where locked rows are the reason it commits the
// others. Else it takes the server for slow, so that nobody waits for more of these, and the next statements are smaller.
func (s *Store) handleTimeout(ctx context.Context, all []*cartChanges, rejected *rejections, err error) error {
	if !isClientTimeout(err) {
		free, err := s.withoutLocked(ctx, all, rejected)
		switch {
		case err != nil || len(free) == 0:
			return err
		case len(free) < len(all):
			return s.commitOrBisect(ctx, free, rejected)
		}
	}
	if len(all) == 1 {
		s.markSlow(all[0].id)
	} else {
		s.limit = halfOf(all)
		s.suspects = make(map[cart.ID]bool, len(all))
		for _, p := range all {
			s.suspects[p.id] = true
		}
	}
	return err
}

// siftSlow commits carts that held up others before, each alone. What the server does not take in time while it takes
// the statement is refused.
func (s *Store) commitSlow(ctx context.Context, slow []*cartChanges, rejected *rejections) error {
	if len(slow) == 0 {
		return nil
	}
	free, err := s.withoutLocked(ctx, slow, rejected)
	if err != nil {
		return err
	}
	var timeoutErr error
	for _, i := range rand.Perm(len(free)) {
		id := free[i].id
		if timeoutErr != nil { // which is enough to wait for, this time
			rejected.carts[id] = timeoutErr
			continue
		}
		err := s.commitOrBisect(ctx, free[i:i+1], rejected)
		switch {
		case err == nil && rejected.carts[id] == nil:
			delete(s.slow, id)
		case err == nil:
		case !isTimeout(err) || s.inProbeTx(ctx, s.tryEmptyUpsert) != nil:
			return err
		default:
			rejected.carts[id], timeoutErr = err, err
		}
	}
	return nil
}

// noteSlow has a cart committed after others from now on.
func (s *Store) markSlow(id cart.ID) {
	if len(s.slow) >= maxCachedRows {
		clear(s.slow)
	}
	s.slow[id] = true
}

// ask asks the server something, in a transaction that changes nothing and waits for no lock.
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

// takesNothing returns why the server refuses the statement of a commit also where that has no cart: for want of a right, or
// because the table is not as it was, or locked. It returns nil where it takes that.
func (s *Store) tryEmptyUpsert(ctx context.Context, tx pgx.Tx) error {
	var none []int64
	_, err := tx.Exec(ctx, upsert, [][]byte{}, none, [][]byte{}, none, none, none, none)
	return err
}

// errLocked is why a cart is refused whose row another transaction does not let go.
var errLocked = errors.New("the cart's row is locked by another transaction")

// selectLocked returns those rows that somebody else keeps locked.
const selectLocked = `WITH free AS (SELECT id FROM carts WHERE id = ANY($1) FOR NO KEY UPDATE SKIP LOCKED)
	SELECT id FROM carts WHERE id = ANY($1) AND id NOT IN (SELECT id FROM free)`

// withoutLocked returns those carts whose rows can be written. The others are refused. An error says that none can.
func (s *Store) withoutLocked(ctx context.Context, all []*cartChanges, rejected *rejections) (free []*cartChanges, err error) {
	ids := make([][]byte, len(all))
	for i, p := range all {
		ids[i] = p.id[:]
	}
	locked := make(map[cart.ID]bool)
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
			locked[cart.ID(b)] = true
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
			s.markSlow(p.id)
		} else {
			free = append(free, p)
		}
	}
	return free, nil
}
