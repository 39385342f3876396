package checkout

import (
	"context"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Privacy returns the operations that export and erase a person's data. They do not check access.
func (s *Service) Privacy() privacy.Checkouts { return privacyService{s} }

// MergeTargets returns the ids that a customer was merged into directly, oldest merge first. It does not check access.
func (s *Service) MergeTargets(ctx context.Context, customer string) (targets []string, err error) {
	defer s.counts.countOutcome(&err)
	if err := s.flushMerges(ctx); err != nil {
		return nil, err
	}
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		merges, err := s.ledger.Merges(ctx, customer)
		for _, m := range merges {
			if m.From == customer {
				targets = append(targets, m.Into)
			}
		}
		return err
	})
	return targets, err
}

// privacyService adapts a Service to [privacy.Checkouts], where its methods are documented.
type privacyService struct{ s *Service }

func (p privacyService) RecordMerge(ctx context.Context, from, into string) (saved bool) {
	return p.s.recordOrQueueMerge(ctx, privacy.Merge{From: from, Into: into, At: p.s.now()})
}

func (p privacyService) EraseCustomer(
	ctx context.Context, customer string, options privacy.OptionsPolicy, want store.Durability,
) (privacy.Erasure, error) {
	return p.s.EraseCustomer(ctx, CustomerErasure{Customer: customer, Options: options, Durability: want})
}

func (p privacyService) Undelivered(ctx context.Context, checkouts []rules.ID) (undelivered []rules.ID, _ error) {
	for ids := range slices.Chunk(convertIDs[ID](checkouts), batchSize) {
		err := p.s.callLedger(ctx, p.s.timeout, func(ctx context.Context) error {
			found, err := p.s.ledger.UndeliveredSales(ctx, ids)
			undelivered = append(undelivered, convertIDs[rules.ID](found)...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return undelivered, nil
}

func convertIDs[To, From ~[16]byte](ids []From) []To {
	converted := make([]To, len(ids))
	for i, id := range ids {
		converted[i] = To(id)
	}
	return converted
}

func (p privacyService) Reminders(ctx context.Context, email string) (reminders []privacy.Reminder, err error) {
	err = p.s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
		reminders, err = p.s.ledger.Reminders(ctx, email)
		return err
	})
	return reminders, err
}

func (p privacyService) EraseReminders(ctx context.Context, cart rules.ID) error {
	return p.s.callLedger(ctx, p.s.timeout, func(ctx context.Context) error {
		_, err := p.s.ledger.EraseAbandoned(ctx, cart)
		return err
	})
}

func (p privacyService) Erase(ctx context.Context, ids privacy.IDs) error {
	for carts := range slices.Chunk(ids.Carts, erasureBatch) {
		if err := p.s.erase(ctx, "", carts); err != nil {
			return err
		}
	}
	return p.s.eraseCheckouts(ctx, convertIDs[ID](ids.Checkouts))
}
