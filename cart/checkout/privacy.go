package checkout

import (
	"context"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// The methods in this file serve exports and erasures. They do not check access.

// MergeTargets returns the ids that a customer was merged into directly, oldest merge first.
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

// Undelivered returns those of the checkouts whose checkout.completed event has not been delivered.
func (s *Service) Undelivered(ctx context.Context, checkouts []rules.ID) (undelivered []rules.ID, _ error) {
	for ids := range slices.Chunk(convertIDs[ID](checkouts), batchSize) {
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
			found, err := s.ledger.UndeliveredSales(ctx, ids)
			undelivered = append(undelivered, convertIDs[rules.ID](found)...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return undelivered, nil
}

// Reminders is like [Owners.Reminders].
func (s *Service) Reminders(ctx context.Context, email string) (reminders []privacy.Reminder, err error) {
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
		reminders, err = s.ledger.Reminders(ctx, email)
		return err
	})
	return reminders, err
}

// ReminderBody is like [Owners.ReminderBody].
func (s *Service) ReminderBody(ctx context.Context, id string) (body []byte, err error) {
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		body, err = s.ledger.ReminderBody(ctx, id)
		return err
	})
	return body, err
}

// EraseReminders deletes the reminders of a guest cart.
func (s *Service) EraseReminders(ctx context.Context, cart rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		_, err := s.ledger.EraseAbandoned(ctx, cart)
		return err
	})
}

// EraseRecords removes the personal data of checkouts, and of all checkouts and reminders of erased guest carts. It does not
// wait for a payment.
func (s *Service) EraseRecords(ctx context.Context, ids privacy.IDs) error {
	for carts := range slices.Chunk(ids.Carts, erasureBatch) {
		if err := s.erase(ctx, "", carts); err != nil {
			return err
		}
	}
	return s.eraseCheckouts(ctx, convertIDs[ID](ids.Checkouts))
}

func convertIDs[To, From ~[16]byte](ids []From) []To {
	converted := make([]To, len(ids))
	for i, id := range ids {
		converted[i] = To(id)
	}
	return converted
}
