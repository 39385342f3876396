package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/internal/stored"
	"cartd/cart/store"
	"cartd/internal/base/retry"
	"cartd/migrations/additions"
)

// extend makes the missing additions to the schema. It returns the error of an essential one, and logs the first of a series
// of other errors.
func (s *Store) extend(ctx context.Context, mode additions.Mode) error {
	db := s.source.OpenDB()
	defer func() { _ = db.Close() }() // all work is already committed
	result := additions.Carts.Apply(ctx, db, additions.Postgres, mode)
	s.unmigrated.Record(result)
	passing := errors.Is(result.Optional, additions.ErrLargeTable) || additions.IsContention(result.Optional) || ctx.Err() != nil
	failed := result.Optional != nil && !passing
	failedBefore := s.lacksOptional.Swap(failed)
	if failed && !failedBefore {
		s.log.Info("an optional part of the schema is missing; requests are not affected", "reason", result.Optional)
	}
	return result.Essential
}

// AwaitingMigration names the features that wait for cartd migrate. It does not query the database.
func (s *Store) AwaitingMigration() []string { return s.unmigrated.Features() }

// extendAtStartup makes the additions that take only a moment. labelLoop retries those that fail.
func (s *Store) extendAtStartup(ctx context.Context) {
	if !s.opts.ReadOnly {
		extending, cancel := s.withTimeout(ctx)
		defer cancel()
		_ = s.extend(extending, additions.Quick)
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	state, err := s.readSchema(ctx, s.readers)
	if err == nil {
		s.setUnlisted(s.listable(state))
	}
}

// keepExtended makes the additions that are missing and permitted. It returns nil once the schema allows listing.
func (s *Store) keepExtended(ctx context.Context) error {
	state, err := s.inspectSchema(ctx)
	if err != nil {
		return err
	}
	retryAt := s.emailRetry.Load()
	backingOff := retryAt != nil && time.Now().Before(*retryAt) && s.listable(state) == nil
	if !state.Pending() || backingOff {
		return s.listable(state)
	}
	failure := s.extend(ctx, additions.Full)
	err = s.checkListable(ctx)
	if failure == nil {
		s.emailRetry.Store(nil)
	}
	if failure == nil || additions.IsContention(failure) {
		return err
	}
	if err == nil {
		s.postponeEmailIndex(failure)
	}
	if !errors.Is(err, stored.ErrIndexing) {
		return err
	}
	s.setUnlisted(fmt.Errorf("%w: %w", store.ErrUnlisted, failure))
	retry.Sleep(ctx, labelEvery) // back off, because each attempt may scan the whole table
	return failure
}

// postponeEmailIndex backs off, because each attempt may scan the whole table. It logs the first of a series of failures.
func (s *Store) postponeEmailIndex(failure error) {
	const pause = 15 * time.Minute
	if previous := s.emailRetry.Swap(new(time.Now().Add(pause))); previous == nil {
		s.log.Warn("cannot index the emails of carts; searches by email are slow; fix the cause in the error, then run cartd migrate",
			"error", failure)
	}
}

// checkListable returns the result of listable for the current schema.
func (s *Store) checkListable(ctx context.Context) error {
	state, err := s.inspectSchema(ctx)
	if err != nil {
		return err
	}
	return s.listable(state)
}

// listable returns nil if the schema has the columns and indexes that List needs. It returns [stored.ErrIndexing] if this
// store can add them, and otherwise an error that explains why it cannot.
func (s *Store) listable(state additions.State) error {
	err := state.Check(additions.Labels)
	pending := errors.Is(err, additions.ErrPending)
	switch {
	case err == nil:
		return nil
	case pending && !s.opts.ReadOnly:
		return stored.ErrIndexing
	case pending:
		err = additions.ErrNotPermitted
	case errors.Is(err, additions.ErrRestoring):
		err = fmt.Errorf("%w; if no restore is running, run cartd migrate", err)
	}
	return fmt.Errorf("%w: the carts table is missing columns or indexes: %w", store.ErrUnlisted, err)
}

// inspectSchema runs readSchema on a reader connection.
func (s *Store) inspectSchema(ctx context.Context) (state additions.State, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		state, err = s.readSchema(ctx, c)
		return err
	})
	return state, err
}

// readSchema finds out which additions exist, and notes whether commits can write labels.
func (s *Store) readSchema(ctx context.Context, c querier) (additions.State, error) {
	rows, err := c.Query(ctx, additions.Carts.SelectState())
	if err != nil {
		return additions.State{}, err
	}
	text, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[string])
	if err != nil {
		return additions.State{}, err
	}
	state := additions.Carts.ParseState(text)
	s.unmigrated.Observe(state)
	s.hasLabelColumns.Store(state.Usable(additions.Labels))
	s.hasEmailIndex.Store(state.Check(additions.EmailHashes) == nil)
	return state, nil
}
