// Package stored contains the code that the cart stores share. It computes the checksum, expiry and label columns,
// decodes and joins stored data, and pages through lists.
package stored

import (
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Checksum returns the checksum of a stored state or delta. It includes the cart id, so that data stored under the
// wrong cart fails the check.
func Checksum(id rules.ID, encoded []byte) uint64 {
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(id[:]) // never fails
	_, _ = d.Write(encoded)
	return d.Sum64()
}

// Descends reports whether a includes every event of b. A tombstone descends from every state.
func Descends(a, b *crdt.State) bool { return a.Erased || !b.Erased && a.VV.Descends(b.VV) }

// Apply applies as many deltas to state as possible, in any order, and returns the result and the deltas whose base is
// missing. A nil state is treated as empty. The result is nil if state is nil and no delta applies.
func Apply(state *crdt.State, deltas []*crdt.Delta) (joined *crdt.State, left []*crdt.Delta) {
	for before := -1; len(deltas) != before; {
		before, left = len(deltas), nil
		for _, d := range deltas {
			base := state
			if base == nil {
				base = new(crdt.State)
			}
			if next, err := base.Apply(d); err == nil {
				state = next
			} else { // the base is missing, but another delta may supply it
				left = append(left, d)
			}
		}
		deltas = left
	}
	return state, deltas
}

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

// LifetimeOf returns the lifetime by which the purge judges fragments without a snapshot.
func LifetimeOf(fragments []*crdt.Delta) (l crdt.Lifetime) {
	for _, d := range fragments {
		ms, expires := FragmentExpiry(d)
		if !expires {
			return crdt.Lifetime{}
		}
		l.Updated = max(l.Updated, d.Lifetime.Updated)
		l.Expires = max(l.Expires, crdt.TimestampAt(time.UnixMilli(ms)))
	}
	return l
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

// NewQueueKey returns the key for a new [store.QueueEntry]. It is random, because a counter would repeat its values
// after a rollback, and a late Dequeue could then remove another entry.
func NewQueueKey() int64 { return 1 + rand.Int64N(math.MaxInt64) }

// EnqueueCounter counts the entries that a store has added to each queue.
type EnqueueCounter [store.Queues]atomic.Int64

// Count counts the entries of a committed snapshot.
func (c *EnqueueCounter) Count(reviews []store.Review) {
	for _, r := range reviews {
		c[r.Queue].Add(1)
	}
}
