package rules

import (
	"slices"
	"time"

	"cartd/crdt"
)

// The lifetimes of carts and idempotency keys.
const (
	TimeToLive  = 30 * 24 * time.Hour // from the last write until a guest cart expires
	TimeToPurge = 7 * 24 * time.Hour  // from expiry until a cart is deleted
	RetryWindow = 48 * time.Hour      // how long a retry of a command is recognized

	CustomerTimeToLive = 3 * TimeToLive // from the last write until a customer cart expires
)

// Moment is the current time together with known clock errors. It decides whether carts have expired.
type Moment struct {
	time.Time
	Doubt time.Duration // zero or negative; the true time may be as early as Time plus Doubt
	Slow  []SlowPeriod
}

// Expired reports whether a cart with lifetime l has expired.
func (m Moment) Expired(l crdt.Lifetime) bool {
	return l.Expires != 0 && l.Expires < crdt.TimestampAt(m.since(l.Updated, 0))
}

// since returns the current time to compare stamp with. If the stamp was made during a slow period, that is the time
// the clock would show had it not been corrected. ahead is how far the stamp may have been ahead of the clock when it
// was made.
func (m Moment) since(stamp crdt.Timestamp, ahead time.Duration) time.Time {
	if i := slices.IndexFunc(m.Slow, func(p SlowPeriod) bool { return p.Covers(stamp, ahead) }); i >= 0 {
		return m.Add(m.Doubt - m.Slow[i].Behind)
	}
	return m.Add(m.Doubt)
}

// Purged reports whether a cart expired so long ago that every replica has deleted it or is about to.
func (m Moment) Purged(s *State) bool {
	m.Time = m.Add(-TimeToPurge)
	if !m.Expired(s.Lifetime) {
		return false
	}
	expired, ok := PurgeTime(s)
	return ok && m.Expired(crdt.Lifetime{Updated: s.Lifetime.Updated, Expires: expired})
}

// SlowPeriod is a period during which this process's clock was behind by days or more. That happens if a machine boots
// without a clock battery or from an old image, until it reaches a time server. Writes from the period look older than
// they are by Behind.
type SlowPeriod struct {
	From, To crdt.Timestamp
	Behind   time.Duration
}

// Covers reports whether stamp falls within the period, allowing for a stamp that was up to ahead later than the clock.
func (p SlowPeriod) Covers(stamp crdt.Timestamp, ahead time.Duration) bool {
	return p.From <= stamp && stamp <= crdt.TimestampAt(p.To.Time().Add(ahead))
}
