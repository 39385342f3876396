package crdt

import (
	"iter"
	"math"
	"slices"
	"time"
)

// A version vector can say when each replica was first used, so that [Event.Compact] can drop the old ones. A date is
// an extra entry of the vector, whose id is derived from the replica's and whose sequence number holds the day. Dates
// therefore join, hash and encode like all other entries, and code that knows nothing of them carries them along.

// Day is a number of days since 1970. Zero means unknown, and is older than any other day.
type Day uint16

const secondsPerDay = 24 * 60 * 60

// DayOf returns the day of t in UTC.
func DayOf(t time.Time) Day { return Day(min(max(0, t.Unix()/secondsPerDay), math.MaxUint16)) }

// Start returns the first timestamp of d.
func (d Day) Start() Timestamp { return TimestampAt(time.Unix(int64(d)*secondsPerDay, 0)) }

const (
	dateMark = 0xffff << 16 // no replica creates this many events
	cutoffID = ReplicaID(math.MaxUint64)
)

// dateID returns the id of the entry that holds the date of replica r.
func dateID(r ReplicaID) ReplicaID { return r ^ 1<<63 }

func dateEntry(id ReplicaID, day Day) Dot { return Dot{id, dateMark | uint64(day)} }

// day returns the day in a version vector entry, and false if the entry counts events instead.
func (d Dot) day() (Day, bool) {
	if d.Seq&^math.MaxUint16 != dateMark {
		return 0, false
	}
	return Day(d.Seq), true
}

// Date returns the day on which replica r was first used, or 0 if v does not say.
func (v VV) Date(r ReplicaID) Day {
	day, _ := Dot{Seq: v.Get(dateID(r))}.day()
	return day
}

// dateOf returns the date that applies to entry, an entry of v that may be a date itself.
func (v VV) dateOf(entry Dot) Day {
	if day, ok := entry.day(); ok {
		return day
	}
	return v.Date(entry.Replica)
}

// Cutoff returns the day before which v may have dropped replicas, or 0 if it has dropped none. See [Event.Compact].
func (v VV) Cutoff() Day {
	if len(v) == 0 || v[len(v)-1].Replica != cutoffID {
		return 0
	}
	day, _ := v[len(v)-1].day()
	return day
}

// Latest returns an iterator over the latest event of each replica in v. It skips the dates and the cutoff.
func (v VV) Latest() iter.Seq[Dot] {
	return func(yield func(Dot) bool) {
		for _, d := range v {
			if _, isDate := d.day(); !isDate && !yield(d) {
				return
			}
		}
	}
}

// Exceeds reports whether v has more than n replicas.
func (v VV) Exceeds(n int) bool {
	if len(v) <= n {
		return false
	}
	for range v.Latest() {
		n--
	}
	return n < 0
}

// Before returns the entries of v whose replicas were first used before day.
func (v VV) Before(day Day) (old VV) {
	for _, d := range v {
		if v.dateOf(d) < day {
			old = append(old, d)
		}
	}
	return old
}

// Onto returns v, the vector of an unrelated state, in the form in which it can be joined into o. It loses its own
// cutoff and dates, and the replicas that are new to o get the given day, unless that is 0.
func (v VV) Onto(o VV, day Day) VV {
	var events VV
	var dates Dots
	for last := range v.Latest() {
		events = append(events, last)
		if day != 0 && o.Get(last.Replica) == 0 {
			dates = append(dates, dateEntry(dateID(last.Replica), day))
		}
	}
	slices.SortFunc(dates, Dot.Compare)
	return events.Join(VV(dates))
}
