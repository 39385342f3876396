package sqlledger

import "cartd/internal/recovery"

// sharedDatabase is a [Database] on a server that many processes use.
type sharedDatabase interface {
	SetFollower(follower bool)
	Following() bool
	Recovery() *recovery.State
	RelievedSummary() *Summary
	Connections() (pool, allowed int)
	AwaitingMigration() []string
}

// SetFollower sets whether this process reads and retains the sales of all others, as it does at first. Any other process
// retains only the checkouts that it serves, and leases only the events that the followers leave waiting.
func (l *Ledger) SetFollower(follower bool) {
	if db, ok := l.db.(sharedDatabase); ok {
		db.SetFollower(follower)
	}
}

// Following reports whether this process is a follower and is up to date.
func (l *Ledger) Following() bool {
	db, ok := l.db.(sharedDatabase)
	return ok && db.Following()
}

// Recovery returns the state through which the caller of SetFollower must resume a relieved process after an outage or a
// rollback.
func (l *Ledger) Recovery() *recovery.State {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.Recovery()
	}
	return new(recovery.State)
}

// Connections returns how many connections this process may open, and how many the server allows in all. Each is 0 if it is
// unknown.
func (l *Ledger) Connections() (pool, allowed int) {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.Connections()
	}
	return 0, 0
}

// AwaitingMigration names the features that wait for cartd migrate. It does not query the database.
func (l *Ledger) AwaitingMigration() []string {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.AwaitingMigration()
	}
	return nil
}

// relievedSummary returns the latest summary if other processes are the followers, even if this one has written since.
func (p Polled) relievedSummary() *Summary {
	if db, ok := p.db.(sharedDatabase); ok {
		return db.RelievedSummary()
	}
	return nil
}
