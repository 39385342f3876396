package replication

import (
	"cmp"
	"slices"
	"time"
)

// Concurrent changes are ordered, and carts expire, by the clock, so nodes find out whose is off. A node is off if
// most others say so, the database's clock included. Where as many say one thing as another, as of two that have only
// each other, it is the one whose wall clock left its monotonic one, else the one that started last. It makes no events
// and gets none passed on. Another region's clock is reported and stops nobody.

const (
	maxSkew = time.Minute // that the clocks of nodes may be apart

	// A node whose clock has only the database's to be compared with goes on: in a region of one there is nobody to take
	// its place, and it orders its events alone. But from so much on it would take carts for expired that are not.
	maxDatabaseSkew = 24 * time.Hour

	// databaseClockLasts is how long the database's clock counts while nobody can read it. It is known meanwhile, since the
	// time that passes is.
	databaseClockTTL = time.Hour

	century   = 100 * 365 * 24 * time.Hour // the difference of two that are as far apart fits into a Duration
	maxUptime = uint64(century / time.Millisecond)
)

// reading is what a clock said. It is zero where it said nothing yet.
type clockReading struct {
	clock time.Time
	at    time.Time // when, by the time that passes here
}

// ahead returns how far that clock is ahead of the one on the wall here. What it says now follows from the time that
// passed: so a leap of the clock here shows at once.
func (r clockReading) ahead(now, wall time.Time) time.Duration {
	if r.at.IsZero() {
		return 0
	}
	return max(-century, min(century, r.clock.Add(now.Sub(r.at)).Sub(wall)))
}

// clockView is a clock of the region, as this node sees it.
type clockView struct {
	ahead      time.Duration // of this node's
	start      uint64        // of the node; 0 for the clock of the database
	stepped    bool          // it left the time that passes, or is far off the database's
	uptimeLead int64         // ms that the node has run longer than this one
}

func (t clockView) agrees(with clockView) bool { return (t.ahead - with.ahead).Abs() <= maxSkew }

// referenceClock returns the clock that the others are to go by: that of the node that most clocks agree with. Every node finds
// the same. The database's, if it is among them, is the last.
func referenceClock(all []clockView) clockView {
	var best clockView
	bestAgree := 0
	for _, t := range all {
		agree := 0
		for _, other := range all {
			agree += int(flag(t.agrees(other)))
		}
		if t.start != 0 && cmp.Or(cmp.Compare(agree, bestAgree), cmp.Compare(flag(best.stepped), flag(t.stepped)),
			cmp.Compare(t.uptimeLead, best.uptimeLead), cmp.Compare(best.start, t.start)) > 0 {
			best, bestAgree = t, agree
		}
	}
	if last := all[len(all)-1]; last.start == 0 && bestAgree == 1 && (best.ahead-last.ahead).Abs() >= maxDatabaseSkew {
		return last
	}
	return best
}

// times are what clocks are judged by at a moment.
type clockCheck struct {
	now, wall time.Time
	reference time.Duration // how far the right clock is ahead of this node's
}

// times returns those of now. The mutex is held.
func (c *Core) checkClocksLocked() clockCheck {
	t := clockCheck{now: c.o.Now(), wall: c.o.Wall()}
	all := c.knownClocksLocked(t.now, t.wall)
	if slices.ContainsFunc(all, func(other clockView) bool { return !other.agrees(all[0]) }) {
		t.reference = referenceClock(all).ahead
	}
	return t
}

// off reports whether this node's clock is.
func (t clockCheck) selfSkewed() bool { return t.reference.Abs() > maxSkew }

// offAt reports whether the clock of a peer is, as far as it is known.
func (t clockCheck) peerSkewed(p *peer) bool {
	return !p.wallClock.at.IsZero() && (p.wallClock.ahead(t.now, t.wall)-t.reference).Abs() > maxSkew
}

// knownClocks returns the clocks that are known at present, this node's first. They are valid until the next call. The
// mutex is held.
func (c *Core) knownClocksLocked(now, wall time.Time) []clockView {
	all := append(c.clocks[:0], clockView{start: c.o.Self.Start, stepped: c.clockSteppedLocked(now, wall)})
	for _, p := range c.peers {
		if p.up && !p.wallClock.at.IsZero() {
			all = append(all, clockView{ahead: p.wallClock.ahead(now, wall), start: p.start, stepped: p.clockStepped, uptimeLead: p.uptimeLead})
		}
	}
	if at := c.databaseClock.at; !at.IsZero() && now.Sub(at) < databaseClockTTL {
		database := clockView{ahead: c.databaseClock.ahead(now, wall)}
		for i := range all {
			all[i].stepped = all[i].stepped || (all[i].ahead-database.ahead).Abs() >= maxDatabaseSkew
		}
		all = append(all, database)
	}
	c.clocks = all
	return all
}

// wasSet reports whether the clock of this node left the time that passes, since another one agreed with it or since the
// start. If it alone did so of two that are too far apart now, it did by more than this. The mutex is held.
func (c *Core) clockSteppedLocked(now, wall time.Time) bool {
	return c.agreedClock.ahead(now, wall).Abs() > maxSkew/2
}

// compareClock notes whether a clock that was just read agrees with that of this node. The mutex is held.
func (c *Core) compareClockLocked(with clockReading, now time.Time) {
	if wall := c.o.Wall(); with.ahead(now, wall).Abs() <= maxSkew/2 {
		c.agreedClock = clockReading{clock: wall.Round(0), at: now}
	}
}

// tellOfLeap has the peers told at once when the clock of this node was set, or is off, or is so no more: they judge their
// own by it, and pass requests on to it or not. The mutex is held.
func (c *Core) reportClockChangeLocked(now time.Time) {
	wall, off := c.o.Wall(), c.checkClocksLocked().selfSkewed()
	if off == c.skewed && c.reportedClock.ahead(now, wall).Abs() <= maxSkew {
		return
	}
	c.skewed, c.reportedClock = off, clockReading{clock: wall.Round(0), at: now}
	for _, p := range c.peers {
		p.heartbeatAt = now
	}
}

// Witness takes what the clock of the database says that the nodes of the region share. It is to be told again every
// few seconds.
func (c *Core) Witness(clock time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Now()
	c.databaseClock = clockReading{clock: clock.Round(0), at: now}
	c.compareClockLocked(c.databaseClock, now)
}

// ClockSkew compares the clock of this node with those of its live peers and of the database. bad reports that it is off:
// then the offset is how far the right one is ahead of it, more than a minute either way. Else it is the median of how far
// the others are, and of two middle ones the smaller.
func (c *Core) ClockSkew() (offset time.Duration, bad bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.checkClocksLocked()
	others := c.clocks[1:]
	switch {
	case t.selfSkewed():
		return t.reference, true
	case len(others) == 0:
		return 0, false
	}
	slices.SortFunc(others, func(a, b clockView) int { return cmp.Compare(a.ahead, b.ahead) })
	lower, upper := others[(len(others)-1)/2].ahead, others[len(others)/2].ahead
	if lower.Abs() < upper.Abs() {
		upper = lower
	}
	return upper, false
}
