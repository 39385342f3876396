package sqlledger

import (
	"hash/crc32"

	"cartd/internal/base/pg/primary"
)

// sharedDatabase is a [Database] on a server that many processes use.
type sharedDatabase interface {
	SetFollower(follower bool)
	Following() bool
	WasFollowing() bool
	HealthChecks() (passed, noticed HealthCheck)
	Resume(noticed HealthCheck)
	RelievedSummary() *Summary
	Connections() (pool, allowed int)
	Rivals() []primary.Rival
	AwaitingMigration() []string
	Health() Health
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

// WasFollowing reports whether this process read all sales when it last reached the ledger.
func (l *Ledger) WasFollowing() bool {
	db, ok := l.db.(sharedDatabase)
	return ok && db.WasFollowing()
}

// HealthCheck identifies a health check of a shared database.
type HealthCheck struct {
	Server uint32 // changes when the server is restarted or replaced
	At     int64  // when the check began, in Unix microseconds of the server's clock
}

// HashServer returns the [HealthCheck.Server] of a ledger on a server with the given [primary.Incarnation].
func HashServer(ledgerID, incarnation string) uint32 {
	return crc32.ChecksumIEEE([]byte(ledgerID + incarnation))
}

// Covers reports whether c began on the same server as other, and no earlier. No check covers the zero one.
func (c HealthCheck) Covers(other HealthCheck) bool {
	return other != HealthCheck{} && c.Server == other.Server && c.At >= other.At
}

// HealthChecks returns the latest check after which the ledger had all changes that this process retains. If the process is no
// follower and waits after an outage or a rollback, noticed is the check that began the wait. Otherwise it is zero.
func (l *Ledger) HealthChecks() (passed, noticed HealthCheck) {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.HealthChecks()
	}
	return HealthCheck{}, HealthCheck{}
}

// Resume ends the wait that began at noticed. The caller of SetFollower must call it once a follower has passed a check that
// covers noticed.
func (l *Ledger) Resume(noticed HealthCheck) {
	if db, ok := l.db.(sharedDatabase); ok {
		db.Resume(noticed)
	}
}

// Connections returns how many connections this process may open, and how many the server allows in all. Each is 0 if it is
// unknown.
func (l *Ledger) Connections() (pool, allowed int) {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.Connections()
	}
	return 0, 0
}

// Rivals returns the writable servers that the ledger's URL lists beside the one in use. It does not query the database.
func (l *Ledger) Rivals() []primary.Rival {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.Rivals()
	}
	return nil
}

// AwaitingMigration names the features that wait for cartd migrate. It does not query the database.
func (l *Ledger) AwaitingMigration() []string {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.AwaitingMigration()
	}
	return nil
}

// Health returns the zero value unless the database is shared. It does not query the database.
func (l *Ledger) Health() Health {
	if db, ok := l.db.(sharedDatabase); ok {
		return db.Health()
	}
	return Health{}
}

// relievedSummary returns the latest summary if other processes are the followers, even if this one has written since.
func (p Polled) relievedSummary() *Summary {
	if db, ok := p.db.(sharedDatabase); ok {
		return db.RelievedSummary()
	}
	return nil
}
