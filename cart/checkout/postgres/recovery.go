package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// recovery makes a process that does not follow the ledger wait for the followers after a possible loss of sales. Such a process
// cannot tell when all sales are back, so it waits until a follower has passed a health check that began after the loss was
// noticed. The zero value is ready, and it is safe for concurrent use.
type recovery struct {
	// follower is true if the process read all sales when it last reached the ledger.
	follower atomic.Bool

	mu      sync.Mutex
	passed  sqlledger.HealthCheck
	noticed sqlledger.HealthCheck // the check that began the current wait, or zero
	resumed bool
}

// pass records a check after which the ledger had all changes that this process retains.
func (r *recovery) pass(c sqlledger.HealthCheck) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.passed = c
}

// progress returns the latest passed check, and the check since which the process waits, or zero.
func (r *recovery) progress() (passed, noticed sqlledger.HealthCheck) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.passed, r.noticed
}

// mustWait begins a wait at c, unless one has begun on the same server. It returns false once if that wait has ended.
func (r *recovery) mustWait(c sqlledger.HealthCheck) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !c.Covers(r.noticed):
		r.noticed, r.resumed = c, false
	case r.resumed:
		r.noticed, r.resumed = sqlledger.HealthCheck{}, false
		return false
	}
	return true
}

// resume ends the wait that began at noticed, unless another has replaced it.
func (r *recovery) resume(noticed sqlledger.HealthCheck) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resumed = r.noticed == noticed
}

// checkAt identifies a health check that began at a time of the server's clock.
func (s server) checkAt(now time.Time) sqlledger.HealthCheck {
	return sqlledger.HealthCheck{Server: sqlledger.HashServer(s.id, s.incarnation), At: now.UnixMicro()}
}

// beginCheck identifies the current health check. It needs no statement after a survey.
func (w *watched) beginCheck(ctx context.Context, s server) (sqlledger.HealthCheck, error) {
	if found := w.surveyed.Load(); found != nil {
		return s.checkAt(found.now), nil
	}
	var now time.Time
	err := w.queryRow(ctx, "SELECT now()", &now)
	return s.checkAt(now), err
}

// mayLackSkipped reports whether s may have lost sales that only the followers have read.
func (w *watched) mayLackSkipped(s server) bool {
	previous, found := w.state.Load(), w.surveyed.Load()
	interrupted := s.id != previous.id || s.incarnation != previous.incarnation
	rolledBack := found != nil && found.rolledBack
	return w.skipped && (interrupted || rolledBack)
}
