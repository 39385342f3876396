package checkout

import "sync/atomic"

// Stats are what a node has done since it started, and what it sees of the ledger.
type Stats struct {
	Opened, Completed, Cancelled, Expired int64 // checkouts
	Abandoned                             int64 // carts
	Conflicts, Unavailable                int64 // requests that were refused so
	NeverCleared                          int64 // sales that were given up on, since their entries reached no node in two days

	Uncleared int64 // sales of any node whose carts should have been cleared by now
	LedgerErr error // why the last poll had no answer, or nil
}

type counts struct {
	opened, completed, cancelled, expired, abandoned atomic.Int64
	conflicts, unavailable, neverCleared, uncleared  atomic.Int64
	ledgerErr                                        atomic.Pointer[error]
}

// answered counts the outcome of a request.
func (c *counts) countOutcome(err *error) {
	switch {
	case hasReason(*err, Conflict):
		c.conflicts.Add(1)
	case hasReason(*err, Unavailable):
		c.unavailable.Add(1)
	}
}

// Stats returns the present numbers. It does not ask the ledger.
func (s *Service) Stats() Stats {
	c := &s.counts
	stats := Stats{
		Opened: c.opened.Load(), Completed: c.completed.Load(), Cancelled: c.cancelled.Load(), Expired: c.expired.Load(),
		Abandoned: c.abandoned.Load(), Conflicts: c.conflicts.Load(), Unavailable: c.unavailable.Load(),
		NeverCleared: c.neverCleared.Load(), Uncleared: c.uncleared.Load(),
	}
	if err := c.ledgerErr.Load(); err != nil {
		stats.LedgerErr = *err
	}
	return stats
}
