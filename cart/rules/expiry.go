package rules

import (
	"slices"
	"time"

	"cartd/crdt"
)

// How long a cart lives.
const (
	TimeToLive  = 30 * 24 * time.Hour // since the last write; then it is expired
	TimeToPurge = 7 * 24 * time.Hour  // since it expired; then it is deleted
	RetryWindow = 48 * time.Hour      // in which the retry of a command is known as one

	CustomerTimeToLive = 3 * TimeToLive // of a customer's cart
)

// Moment is the present time, as far as it is known, by which carts expire.
type Moment struct {
	time.Time
	Doubt time.Duration // 0 or less: by how much it may be earlier
	Slow  []SlowPeriod
}

// Expired reports whether a cart expired.
func (m Moment) Expired(l crdt.Lifetime) bool {
	return l.Expires != 0 && l.Expires < crdt.TimestampAt(m.since(l.Updated, 0))
}

// since returns the time to compare a stamp with, which may have been made ahead of the clock by as much: what the clock
// would say now, if it had not been set.
func (m Moment) since(stamp crdt.Timestamp, ahead time.Duration) time.Time {
	if i := slices.IndexFunc(m.Slow, func(p SlowPeriod) bool { return p.Covers(stamp, ahead) }); i >= 0 {
		return m.Add(m.Doubt - m.Slow[i].Behind)
	}
	return m.Add(m.Doubt)
}

// Purged reports whether a cart expired so long ago that every replica has deleted it or will.
func (m Moment) Purged(s *State) bool {
	m.Time = m.Add(-TimeToPurge)
	if !m.Expired(s.Lifetime) {
		return false
	}
	expired, ok := PurgeTime(s)
	return ok && m.Expired(crdt.Lifetime{Updated: s.Lifetime.Updated, Expires: expired})
}

// SlowPeriod is a time of this process in which the clock was days behind or more: that of a machine which starts without a
// battery, or from an old image, and has not reached a time server yet. What was written then seems to be as old.
type SlowPeriod struct {
	From, To crdt.Timestamp
	Behind   time.Duration
}

// Covers reports whether a stamp is of the period, or was made then and ahead of the clock by up to as much.
func (p SlowPeriod) Covers(stamp crdt.Timestamp, ahead time.Duration) bool {
	return p.From <= stamp && stamp <= crdt.TimestampAt(p.To.Time().Add(ahead))
}
