package checkout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// RecordMerge makes the exports and erasures of the customer into cover the customer from. A merge must work without the ledger,
// so RecordMerge never fails, but retries in the background. It reports whether the record would survive a crash.
func (s *Service) RecordMerge(ctx context.Context, from, into string) (saved bool) {
	m := privacy.Merge{From: from, Into: into, At: s.now()}

	// The markers are read first, because another node may erase a customer while this one waits for the ledger.
	m.FromMarker = s.nextMarker(ctx, m.From)
	m.IntoMarker = s.nextMarker(ctx, m.Into)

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

// nextMarker returns the marker that a customer's next erasure will write, or zero if that cannot be found out.
func (s *Service) nextMarker(ctx context.Context, customer string) rules.ID {
	const anyCurrency = "EUR" // one marker covers all currencies
	current, err := s.carts.CustomerCart(ctx, customer, anyCurrency)
	if err != nil {
		return rules.ID{}
	}
	marker, _ := s.carts.ErasureMarker(customer, anyCurrency, current)
	return marker
}

func (s *Service) recordMerge(ctx context.Context, m privacy.Merge) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		err := s.ledger.RecordMerge(ctx, m.From, m.Into, m.At)
		if errors.Is(err, ErrNoMerges) {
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
		if err := s.flushMerge(ctx, m); err != nil {
			return err
		}
		s.merges.drop(m)
	}
	return nil
}

// flushMerge records a queued merge, unless one of its ids has been erased since. The record would name that customer again.
func (s *Service) flushMerge(ctx context.Context, m privacy.Merge) error {
	fromErased, err := s.hasMarker(ctx, m.FromMarker)
	if err != nil || fromErased {
		return err
	}

	intoErased, err := s.hasMarker(ctx, m.IntoMarker)
	if err != nil {
		return err
	}
	if intoErased {
		return s.eraseMergedID(ctx, m)
	}
	return s.recordMerge(ctx, m)
}

// hasMarker asks both the ledger and the store. The store may be behind in another region or after a restart, and the ledger
// purges old markers.
func (s *Service) hasMarker(ctx context.Context, marker rules.ID) (bool, error) {
	if marker == (rules.ID{}) {
		return false, nil
	}

	erased, err := s.anyErased(ctx, []rules.ID{marker})
	if err != nil || erased {
		return erased, err
	}
	return s.carts.Erased(ctx, marker)
}

// eraseMergedID completes an erasure of m.Into that did not know of m, by erasing that person's data under m.From. It leaves
// m.Into alone, because whatever that id has now is newer than the erasure.
func (s *Service) eraseMergedID(ctx context.Context, m privacy.Merge) error {
	p := s.newPerson(m.Into)
	p.Add(&privacy.Account{Customer: m.Into, Merges: []privacy.Merge{m}})
	if err := s.loadMissing(ctx, p); err != nil {
		return err
	}

	formerIDs := p.Accounts()[1:]
	result, err := s.eraseAccounts(ctx, p, formerIDs, CustomerErasure{Customer: m.Into})
	if err != nil {
		return err
	}

	if left := slices.Concat(result.Uncertain.Checkouts, result.Uncertain.Carts, result.Options.Kept); len(left) > 0 {
		s.log.Warn("erased the old id of a customer who was erased while their merge was queued, but left records that may be "+
			"another person's, or line options that an order may need; review each and erase it by its id", "ids", fmt.Sprint(left))
	}
	return nil
}

func (s *Service) warnNotRecorded(reason string) {
	s.log.Warn("a merge of customers was not recorded, so exports and erasures may miss the old id; repeat the recent merges", "reason", reason)
}
