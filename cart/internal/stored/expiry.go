package stored

import (
	"cartd/cart/rules"
	"cartd/crdt"
)

// MillisecondsPerHour converts the time of an expiry to its hour.
const MillisecondsPerHour = 60 * 60 * 1000

// Expiry returns the time that a purge compares, in milliseconds of Unix time, and whether the cart may be purged at all.
func Expiry(s *crdt.State) (ms int64, expires bool) {
	at, ok := rules.PurgeTime(s)
	return at.Time().UnixMilli(), ok
}

// FragmentExpiry is Expiry for a delta that cannot be joined. One that does not prolong its cart's life lasts as long as any
// cart can: were it kept for ever, it would be in the way of the next cart of that id.
func FragmentExpiry(d *crdt.Delta) (ms int64, expires bool) {
	if d.Erased || d.Lifetime.Expires != 0 {
		return Expiry(&d.State)
	}
	return d.Lifetime.Updated.Time().Add(rules.CustomerTimeToLive).UnixMilli(), true
}

// Expired reports whether a snapshot, which may be nil, and the deltas beside it all expired before a time in milliseconds.
// The columns cannot be left to decide that: the first release fills them for a customer's cart as for a guest's.
func Expired(snapshot *crdt.State, fragments []*crdt.Delta, before int64) bool {
	past := func(ms int64, expires bool) bool { return expires && ms < before }
	for _, d := range fragments {
		if !past(FragmentExpiry(d)) {
			return false
		}
	}
	return snapshot == nil || past(Expiry(snapshot))
}
