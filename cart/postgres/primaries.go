package postgres

import (
	"context"
	"errors"

	"cartd/internal/base/pg/primary"
)

var errNoTimelines = errors.New("the table cartd_timelines is missing, or this role may not use it")

// recordTimeline records that a node writes on the server's timeline, if that is due. A failure never opens the circuit breaker.
func (s *Store) recordTimeline(ctx context.Context) {
	if s.opts.ReadOnly || s.Reachable() != nil {
		return
	}
	s.source.Chooser().Record(func() error {
		ctx, cancel := s.withTimeout(ctx)
		defer cancel()
		return s.writers.RetryIfBroken(ctx, func(ctx context.Context) error {
			var usable bool
			if err := s.writers.ScanOnlyRow(ctx, []any{&usable}, primary.SelectRecordable); err != nil {
				return err
			}
			if !usable {
				return errNoTimelines
			}
			_, err := s.writers.Exec(ctx, primary.InsertTimeline)
			return err
		})
	})
}

// Rivals returns the writable servers that the URL lists beside the one in use. It does no I/O.
func (s *Store) Rivals() []primary.Rival { return s.source.Chooser().Rivals() }

// WasReached is like [pg.Source.WasReached].
func (s *Store) WasReached() bool { return s.source.WasReached() }
