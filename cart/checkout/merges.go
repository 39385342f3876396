package checkout

import (
	"context"
	"errors"

	"cartd/internal/engine/privacy"
)

// recordOrQueueMerge records a merge of customers, now or in the background. A merge must work without the ledger, so it
// never fails. It reports whether the record would survive a crash.
func (s *Service) recordOrQueueMerge(ctx context.Context, m privacy.Merge) (saved bool) {
	failure := s.recordMerge(ctx, m)
	if failure == nil {
		return true
	}
	err := s.merges.add(m)
	if errors.Is(err, errQueueFull) {
		s.warnNotRecorded("the queue is full")
		return false
	}
	s.logUnsaved(err)
	s.log.Warn("cannot record a merge of customers in the ledger; retrying", "error", failure)
	return err == nil
}

func (s *Service) recordMerge(ctx context.Context, m privacy.Merge) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		err := s.ledger.RecordMerge(ctx, m.From, m.Into, m.At)
		if errors.Is(err, privacy.ErrNoMerges) {
			s.warnNotRecorded(err.Error())
			return nil
		}
		return err
	})
}

// flushMerges sends the queued merges to the ledger. After an error, the unsent ones stay queued.
func (s *Service) flushMerges(ctx context.Context) error {
	defer func() { s.logUnsaved(s.merges.trim()) }()
	for queued := s.merges.waiting(); len(queued) > 0; queued = s.merges.waiting() { // requests flush concurrently
		m := queued[0]
		if err := s.recordMerge(ctx, m); err != nil {
			return err
		}
		s.merges.drop(m)
	}
	return nil
}

func (s *Service) warnNotRecorded(reason string) {
	s.log.Warn("a merge of customers was not recorded, so exports and erasures may miss the old id; repeat the recent merges", "reason", reason)
}
