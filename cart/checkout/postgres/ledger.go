package postgres

import (
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg/primary"
)

// Ledger is a ledger on a server that many processes share. The methods that it adds concern that server and the other
// processes. None of them queries the database.
type Ledger struct {
	*sqlledger.Ledger
	w *watched
}

// Polled returns the ledger for callers that poll it. Its polls use the summaries that the health checks read.
func (l *Ledger) Polled() sqlledger.Polled { return sqlledger.Polled{Ledger: l.Ledger, Summaries: l.w} }

// SetFollower sets whether this process reads and retains the sales of all others, as it does at first. Any other process
// retains only the checkouts that it serves, and leases only the events that the followers leave waiting.
func (l *Ledger) SetFollower(follower bool) { l.w.relieved.Store(!follower) }

// Following reports whether this process is a follower and is up to date.
func (l *Ledger) Following() bool {
	last := l.w.followedAt.Load()
	current := last != nil && time.Since(*last) < overlap
	return current && !l.w.relieved.Load() && l.w.state.Load().err == nil
}

// WasFollowing reports whether this process read all sales when it last reached the ledger.
func (l *Ledger) WasFollowing() bool { return l.w.recovery.follower.Load() }

// HealthChecks returns the latest check after which the ledger had all changes that this process retains. If the process is no
// follower and waits after an outage or a rollback, noticed is the check that began the wait. Otherwise it is zero.
func (l *Ledger) HealthChecks() (passed, noticed sqlledger.HealthCheck) {
	return l.w.recovery.progress()
}

// Resume ends the wait that began at noticed. The caller of SetFollower must call it once a follower has passed a check that
// covers noticed.
func (l *Ledger) Resume(noticed sqlledger.HealthCheck) { l.w.recovery.resume(noticed) }

// Connections returns how many connections this process may open, and how many the server allows in all. Each is 0 if it is
// unknown.
func (l *Ledger) Connections() (pool, allowed int) { return l.w.db.MaxConns(), l.w.db.AllowedConns() }

// Rivals returns the writable servers that the ledger's URL lists beside the one in use.
func (l *Ledger) Rivals() []primary.Rival { return l.w.db.Source().Chooser().Rivals() }

// AwaitingMigration names the features that wait for cartd migrate, or whose tables the role may not use.
func (l *Ledger) AwaitingMigration() []string { return l.w.awaitingMigration() }

// Health describes this process's access to the server.
func (l *Ledger) Health() sqlledger.Health {
	s := l.w.state.Load()
	return sqlledger.Health{
		NeverReached: !l.w.db.Source().WasReached(), Available: s.err == nil, Identified: s.incarnation != "", DiskErr: l.w.diskErr(),
	}
}
