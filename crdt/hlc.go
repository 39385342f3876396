package crdt

import "time"

// Timestamp is a reading of a hybrid logical clock: 48 bits of Unix time in milliseconds and a 16-bit counter. It
// decides between concurrent assignments or register writes, and orders lines for display. No other merge result
// depends on it.
//
// See Kulkarni et al., "Logical Physical Clocks" (2014).
type Timestamp uint64

const logicalBits = 16

// TimestampAt returns the first timestamp in the millisecond of t, or 0 if t is before 1970.
func TimestampAt(t time.Time) Timestamp {
	return Timestamp(max(0, t.UnixMilli())) << logicalBits
}

// Next returns the timestamp of now, or t+1 if the clock has not advanced past t.
func (t Timestamp) Next(now time.Time) Timestamp {
	return max(t+1, TimestampAt(now))
}

// Time returns the physical part of t, to the millisecond, in UTC.
func (t Timestamp) Time() time.Time { return time.UnixMilli(int64(t >> logicalBits)).UTC() }

// Lifetime holds the times at which a state was created, was last changed, and expires. A join keeps the earliest
// Created and the latest Updated and Expires. A zero Created means unknown.
type Lifetime struct {
	Created, Updated, Expires Timestamp
}

func (l Lifetime) join(o Lifetime) Lifetime {
	return Lifetime{minNonzero(l.Created, o.Created), max(l.Updated, o.Updated), max(l.Expires, o.Expires)}
}

// minNonzero returns the smaller of a and b, treating 0 as unknown.
func minNonzero(a, b Timestamp) Timestamp {
	switch {
	case a == 0:
		return b
	case b == 0:
		return a
	}
	return min(a, b)
}
