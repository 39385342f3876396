package stored

import (
	"cartd/cart/rules"
	"cartd/crdt"
)

// MillisecondsPerHour converts between the expires_at and expires_hour columns.
const MillisecondsPerHour = 60 * 60 * 1000

// Expiry returns the expiry time that the purge compares, in Unix milliseconds. expires is false if the cart must never
// be purged.
func Expiry(s *crdt.State) (ms int64, expires bool) {
	at, ok := rules.PurgeTime(s)
	return at.Time().UnixMilli(), ok
}

// FragmentExpiry is [Expiry] for a delta that cannot be joined. A delta that sets no expiry gets the longest lifetime
// of any cart. If it were kept forever, it would interfere with the next cart that has the same id.
func FragmentExpiry(d *crdt.Delta) (ms int64, expires bool) {
	if d.Erased || d.Lifetime.Expires != 0 {
		return Expiry(&d.State)
	}
	return d.Lifetime.Updated.Time().Add(rules.CustomerTimeToLive).UnixMilli(), true
}

// Expired reports whether a snapshot, which may be nil, and all its fragments expired before the given time in Unix
// milliseconds. The expiry columns alone cannot decide this, because version 0.1.0 fills them in for a customer
// cart as if it were a guest cart.
func Expired(snapshot *crdt.State, fragments []*crdt.Delta, before int64) bool {
	past := func(ms int64, expires bool) bool { return expires && ms < before }
	for _, d := range fragments {
		if !past(FragmentExpiry(d)) {
			return false
		}
	}
	return snapshot == nil || past(Expiry(snapshot))
}
