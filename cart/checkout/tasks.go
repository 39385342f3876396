package checkout

import (
	"context"
)

// Tasks returns a page of the orders and refunds that need the attention of staff. It checks no access.
func (s *Service) Tasks(ctx context.Context, q TaskQuery) (page TaskPage, err error) {
	defer s.counts.countOutcome(&err)
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		page, err = s.ledger.Tasks(ctx, q, s.now())
		return err
	})
	return page, err
}
