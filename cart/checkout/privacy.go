package checkout

import (
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/privacy"
)

// Privacy returns the operations that export and erase a person's data. They do not check access.
func (s *Service) Privacy() privacy.Checkouts { return privacyService{s} }

// privacyService adapts a Service to [privacy.Checkouts], where its methods are documented.
type privacyService struct{ s *Service }

func (p privacyService) RecordMerge(ctx context.Context, from, into string) {
	p.s.recordOrQueueMerge(ctx, privacy.Merge{From: from, Into: into, At: p.s.now()})
}

func (p privacyService) CartsToExport(ctx context.Context, customer string) ([]store.Listed, error) {
	var carts []store.Listed
	var accounts []account
	err := p.s.forEachAccount(ctx, customer, func(a account) error {
		carts = slices.DeleteFunc(carts, func(c store.Listed) bool { return a.has(c.ID) })
		carts = slices.Concat(a.carts, carts)
		accounts = append(accounts, a)
		return nil
	})
	if err != nil {
		return nil, err
	}
	carts = slices.DeleteFunc(carts, func(c store.Listed) bool { return wentToAnotherPerson(c, accounts) })
	separate, err := p.s.separateAmong(ctx, carts)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(carts, func(c store.Listed) bool {
		return rules.KindOf(c.State) != rules.CustomerCart && slices.Contains(separate, c.ID)
	}), nil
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

func (p privacyService) EraseCart(ctx context.Context, cart rules.ID) error {
	return p.s.erase(ctx, "", []rules.ID{cart})
}

func (p privacyService) EraseOptions(ctx context.Context, checkout [16]byte) error {
	c, err := p.s.get(ctx, checkout, trusted)
	if err != nil || !c.closed(p.s.earliestNow()) {
		return err
	}
	return p.s.eraseOptions(ctx, c)
}
