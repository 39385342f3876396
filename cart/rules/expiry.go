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

// Moment is the current time together with how far the clock may be ahead and the periods in which it was behind. It
// decides whether carts have expired.
type Moment struct {
	time.Time
	Doubt time.Duration // zero or negative; the true time may be as early as Time plus Doubt
	Slow  []SlowPeriod
}

// Expired reports whether a cart with lifetime l has expired even after allowing for the clock errors in m. A lifetime
// without an expiry never expires.
func (m Moment) Expired(l crdt.Lifetime) bool {
	return l.Expires != 0 && l.Expires < crdt.TimestampAt(m.since(l.Updated, 0))
}

// since returns the current time to use for computing the age of stamp. It is the earliest that the true time can be.
// If the stamp was made while the clock was behind (see [SlowPeriod]), it is moved back by that lag, so that the stamp
// does not look older than it is. ahead is how far the stamp may have been ahead of the clock when it was made.
func (m Moment) since(stamp crdt.Timestamp, ahead time.Duration) time.Time {
	if i := slices.IndexFunc(m.Slow, func(p SlowPeriod) bool { return p.Covers(stamp, ahead) }); i >= 0 {
		return m.Add(m.Doubt - m.Slow[i].Behind)
	}
	return m.Add(m.Doubt)
}

// Purged reports whether a cart may be purged and [TimeToPurge] has passed since its [PurgeTime], so that every replica
// has deleted it or is about to. It does not consult any store.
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

// Covers reports whether stamp may have been made during p, while this process's clock was behind. A stamp can be later
// than the clock that made it, so the end of p is extended by ahead.
func (p SlowPeriod) Covers(stamp crdt.Timestamp, ahead time.Duration) bool {
	return p.From <= stamp && stamp <= crdt.TimestampAt(p.To.Time().Add(ahead))
}
