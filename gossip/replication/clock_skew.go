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
	farOff = 24 * time.Hour

	// databaseClockLasts is how long the database's clock counts while nobody can read it. It is known meanwhile, since the
	// time that passes is.
	databaseClockLasts = time.Hour

	century = 100 * 365 * 24 * time.Hour // the difference of two that are as far apart fits into a Duration
	maxRan  = uint64(century / time.Millisecond)
)

// reading is what a clock said. It is zero where it said nothing yet.
type reading struct {
	clock time.Time
	at    time.Time // when, by the time that passes here
}

// ahead returns how far that clock is ahead of the one on the wall here. What it says now follows from the time that
// passed: so a leap of the clock here shows at once.
func (r reading) ahead(now, wall time.Time) time.Duration {
	if r.at.IsZero() {
		return 0
	}
	return max(-century, min(century, r.clock.Add(now.Sub(r.at)).Sub(wall)))
}

// clockView is a clock of the region, as this node sees it.
type clockView struct {
	ahead time.Duration // of this node's
	start uint64        // of the node; 0 for the clock of the database
	set   bool          // it left the time that passes, or is far off the database's
	older int64         // ms that the node has run longer than this one
}

func (t clockView) agrees(with clockView) bool { return (t.ahead - with.ahead).Abs() <= maxSkew }

// referenceClock returns the clock that the others are to go by: that of the node that most clocks agree with. Every node finds
// the same. The database's, if it is among them, is the last.
func referenceClock(all []clockView) clockView {
	var best clockView
	most := 0
	for _, t := range all {
		agree := 0
		for _, other := range all {
			agree += int(flag(t.agrees(other)))
		}
		if t.start != 0 && cmp.Or(cmp.Compare(agree, most), cmp.Compare(flag(best.set), flag(t.set)),
			cmp.Compare(t.older, best.older), cmp.Compare(best.start, t.start)) > 0 {
			best, most = t, agree
		}
	}
	if last := all[len(all)-1]; last.start == 0 && most == 1 && (best.ahead-last.ahead).Abs() >= farOff {
		return last
	}
	return best
}

// times are what clocks are judged by at a moment.
type times struct {
	now, wall time.Time
	right     time.Duration // how far the right clock is ahead of this node's
}

// times returns those of now. The mutex is held.
func (c *Core) times() times {
	t := times{now: c.o.Now(), wall: c.o.Wall()}
	all := c.knownClocks(t.now, t.wall)
	if slices.ContainsFunc(all, func(other clockView) bool { return !other.agrees(all[0]) }) {
		t.right = referenceClock(all).ahead
	}
	return t
}

// off reports whether this node's clock is.
func (t times) off() bool { return t.right.Abs() > maxSkew }

// offAt reports whether the clock of a peer is, as far as it is known.
func (t times) offAt(p *peer) bool {
	return !p.wallClock.at.IsZero() && (p.wallClock.ahead(t.now, t.wall)-t.right).Abs() > maxSkew
}

// knownClocks returns the clocks that are known at present, this node's first. They are valid until the next call. The
// mutex is held.
func (c *Core) knownClocks(now, wall time.Time) []clockView {
	all := append(c.clocks[:0], clockView{start: c.o.Self.Start, set: c.wasSet(now, wall)})
	for _, p := range c.peers {
		if p.up && !p.wallClock.at.IsZero() {
			all = append(all, clockView{ahead: p.wallClock.ahead(now, wall), start: p.start, set: p.clockSet, older: p.older})
		}
	}
	if at := c.databaseClock.at; !at.IsZero() && now.Sub(at) < databaseClockLasts {
		database := clockView{ahead: c.databaseClock.ahead(now, wall)}
		for i := range all {
			all[i].set = all[i].set || (all[i].ahead-database.ahead).Abs() >= farOff
		}
		all = append(all, database)
	}
	c.clocks = all
	return all
}

// wasSet reports whether the clock of this node left the time that passes, since another one agreed with it or since the
// start. If it alone did so of two that are too far apart now, it did by more than this. The mutex is held.
func (c *Core) wasSet(now, wall time.Time) bool { return c.agreed.ahead(now, wall).Abs() > maxSkew/2 }

// compareClock notes whether a clock that was just read agrees with that of this node. The mutex is held.
func (c *Core) compareClock(with reading, now time.Time) {
	if wall := c.o.Wall(); with.ahead(now, wall).Abs() <= maxSkew/2 {
		c.agreed = reading{clock: wall.Round(0), at: now}
	}
}

// tellOfLeap has the peers told at once when the clock of this node was set, or is off, or is so no more: they judge their
// own by it, and pass requests on to it or not. The mutex is held.
func (c *Core) tellOfLeap(now time.Time) {
	wall, off := c.o.Wall(), c.times().off()
	if off == c.off && c.ticked.ahead(now, wall).Abs() <= maxSkew {
		return
	}
	c.off, c.ticked = off, reading{clock: wall.Round(0), at: now}
	for _, p := range c.peers {
		p.beatAt = now
	}
}

// Witness takes what the clock of the database says that the nodes of the region share. It is to be told again every
// few seconds.
func (c *Core) Witness(clock time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Now()
	c.databaseClock = reading{clock: clock.Round(0), at: now}
	c.compareClock(c.databaseClock, now)
}

// ClockSkew compares the clock of this node with those of its live peers and of the database. bad reports that it is off:
// then the offset is how far the right one is ahead of it, more than a minute either way. Else it is the median of how far
// the others are, and of two middle ones the smaller.
func (c *Core) ClockSkew() (offset time.Duration, bad bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.times()
	others := c.clocks[1:]
	switch {
	case t.off():
		return t.right, true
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
