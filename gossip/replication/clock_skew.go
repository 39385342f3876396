package replication

import (
	"cmp"
	"slices"
	"time"
)

// The wall clock orders concurrent changes and expires carts, so nodes check each other for clock skew. A node is
// skewed if it disagrees with the majority of clocks, including the database's. In a tie, as between two nodes alone,
// the skewed node is the one whose wall clock has stepped relative to its monotonic clock, or else the one that started
// last. A skewed node creates no events and receives no forwarded requests. Skew relative to a remote region is only
// reported. Processes that follow each other at one site share a clock, so only the newest of them has a vote.

const (
	maxSkew = time.Minute // largest tolerated difference between the clocks of two nodes

	// maxDatabaseSkew is the largest tolerated difference if a node can compare its clock only with the database's. It
	// is generous because the only node of a region has no replacement and orders all events itself. With more skew
	// than this, the node would treat live carts as expired.
	maxDatabaseSkew = 24 * time.Hour

	// databaseClockTTL is how long the last reading of the database's clock stays valid. In the meantime it is
	// extrapolated with the monotonic clock.
	databaseClockTTL = time.Hour

	century   = 100 * 365 * 24 * time.Hour // bounds offsets, so that the difference of two offsets fits in a Duration
	maxUptime = uint64(century / time.Millisecond)
)

// clockReading is a sample of a wall clock. The zero value means that the clock has not been read yet.
type clockReading struct {
	clock time.Time
	at    time.Time // when the sample was taken, on this node's monotonic clock
}

// ahead returns how far the sampled clock is ahead of this node's wall clock, or 0 if there is no sample. The sample is
// extrapolated with the monotonic time now, so a step of this node's wall clock shows immediately.
func (r clockReading) ahead(now, wall time.Time) time.Duration {
	if r.at.IsZero() {
		return 0
	}
	return max(-century, min(century, r.clock.Add(now.Sub(r.at)).Sub(wall)))
}

// clockView describes one of the region's clocks, relative to this node.
type clockView struct {
	ahead      time.Duration // offset from this node's clock
	start      uint64        // start id of the node, or 0 for the database
	site       string        // gossip address of the node
	stepped    bool          // the clock has stepped, or is at least maxDatabaseSkew from the database's
	uptimeLead int64         // how much longer that node has run than this one, in ms
}

func (t clockView) isDatabase() bool { return t.start == 0 }

func (t clockView) agrees(with clockView) bool { return (t.ahead - with.ahead).Abs() <= maxSkew }

// replaces reports whether t is a later process than old at the same site.
func (t clockView) replaces(old clockView) bool {
	sameSite := t.site != "" && t.site == old.site
	return sameSite && cmp.Or(cmp.Compare(t.uptimeLead, old.uptimeLead), cmp.Compare(t.start, old.start)) < 0
}

// referenceClock returns the clock that counts as correct: that of the node with which the most clocks agree. Every
// node gets the same result. The database's clock, if present, must be last in all. It is chosen only if no clock
// agrees with the best node's, and that node is at least maxDatabaseSkew from the database.
func referenceClock(all []clockView) clockView {
	voters := slices.DeleteFunc(slices.Clone(all), func(old clockView) bool {
		return slices.ContainsFunc(all, func(t clockView) bool { return t.replaces(old) })
	})
	var best clockView
	bestAgree := 0
	for _, t := range voters {
		if t.isDatabase() {
			continue
		}
		agree := 0
		for _, other := range voters {
			if t.agrees(other) {
				agree++
			}
		}
		order := cmp.Or(
			cmp.Compare(agree, bestAgree),
			cmp.Compare(flag(best.stepped), flag(t.stepped)),
			cmp.Compare(t.uptimeLead, best.uptimeLead),
			cmp.Compare(best.start, t.start),
		)
		if order > 0 {
			best, bestAgree = t, agree
		}
	}
	last := all[len(all)-1]
	farFromDatabase := last.isDatabase() && (best.ahead-last.ahead).Abs() >= maxDatabaseSkew
	if bestAgree == 1 && farFromDatabase {
		return last
	}
	return best
}

// clockCheck holds the values needed to check clocks for skew at one instant.
type clockCheck struct {
	now, wall time.Time
	reference time.Duration // how far the reference clock is ahead of this node's
}

// clockRange holds the slowest and the fastest of some clocks. The zero value is empty.
type clockRange struct{ slowest, fastest clockReading }

// include widens the range to cover a reading, unless that is the zero value.
func (r *clockRange) include(reading clockReading) {
	if reading.at.IsZero() {
		return
	}
	empty := r.slowest.at.IsZero()
	if empty || r.slowest.ahead(reading.at, reading.clock) > 0 {
		r.slowest = reading
	}
	if empty || r.fastest.ahead(reading.at, reading.clock) < 0 {
		r.fastest = reading
	}
}

// agrees reports whether all clocks in the range are within maxSkew of the wall clock.
func (r *clockRange) agrees(now, wall time.Time) bool {
	return r.slowest.ahead(now, wall) >= -maxSkew && r.fastest.ahead(now, wall) <= maxSkew
}

// narrowClockRangeLocked drops the readings that newer ones have replaced from c.clockRange.
func (c *Core) narrowClockRangeLocked() {
	c.clockRange = clockRange{}
	c.clockRange.include(c.databaseClock)
	for _, p := range c.peers {
		c.clockRange.include(p.wallClock)
	}
}

// checkClocksLocked returns a clockCheck for the current time. Every request calls it, so it takes constant time while all
// clocks agree.
func (c *Core) checkClocksLocked() clockCheck {
	t := clockCheck{now: c.o.Now(), wall: c.o.Wall()}
	if c.clockRange.agrees(t.now, t.wall) {
		return t
	}
	all := c.knownClocksLocked(t.now, t.wall)
	if slices.ContainsFunc(all, func(other clockView) bool { return !other.agrees(all[0]) }) {
		t.reference = referenceClock(all).ahead
	}
	return t
}

// selfSkewed reports whether this node's clock is more than maxSkew from the reference clock.
func (t clockCheck) selfSkewed() bool { return t.reference.Abs() > maxSkew }

// peerSkewed reports whether p's clock is known to be more than maxSkew from the reference clock.
func (t clockCheck) peerSkewed(p *peer) bool {
	return !p.wallClock.at.IsZero() && (p.wallClock.ahead(t.now, t.wall)-t.reference).Abs() > maxSkew
}

// knownClocksLocked returns the clocks of this node, its linked peers and the database, in that order, omitting those
// without a valid reading. The slice is reused by the next call.
func (c *Core) knownClocksLocked(now, wall time.Time) []clockView {
	all := append(c.clocks[:0], clockView{start: c.o.Self.Start, site: c.o.Self.GossipAddr, stepped: c.clockSteppedLocked(now, wall)})
	for _, p := range c.peers {
		if p.up && !p.wallClock.at.IsZero() {
			all = append(all, clockView{
				ahead: p.wallClock.ahead(now, wall), start: p.start, site: p.info.GossipAddr, stepped: p.clockStepped, uptimeLead: p.uptimeLead,
			})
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

// clockSteppedLocked reports whether this node's wall clock has stepped relative to its monotonic clock since it last
// agreed with another clock, or since startup. The threshold is maxSkew/2. Two clocks that agreed were within
// maxSkew/2, so a step of one of them must exceed that to put them more than maxSkew apart.
func (c *Core) clockSteppedLocked(now, wall time.Time) bool {
	return c.agreedClock.ahead(now, wall).Abs() > maxSkew/2
}

// compareClockLocked compares a fresh reading of another clock with this node's clock. If they are within maxSkew/2,
// the current time becomes the baseline for detecting clock steps.
func (c *Core) compareClockLocked(with clockReading, now time.Time) {
	if wall := c.o.Wall(); with.ahead(now, wall).Abs() <= maxSkew/2 {
		c.agreedClock = clockReading{clock: wall.Round(0), at: now}
	}
}

// reportClockChangeLocked schedules an immediate heartbeat to all peers if this node's clock has stepped, has become
// skewed or has recovered. Peers use the heartbeat to check their own clocks and to decide whether to forward requests
// to this node.
func (c *Core) reportClockChangeLocked(now time.Time) {
	c.narrowClockRangeLocked()
	wall := c.o.Wall()
	skewed := c.checkClocksLocked().selfSkewed()
	stepped := c.reportedClock.ahead(now, wall).Abs() > maxSkew
	if skewed == c.skewed && !stepped {
		return
	}
	c.skewed = skewed
	c.reportedClock = clockReading{clock: wall.Round(0), at: now}
	for _, p := range c.peers {
		p.heartbeatAt = now
	}
}

// Witness records the current time according to the region's shared database, which counts as one vote in the clock
// skew check. Call it every few seconds.
func (c *Core) Witness(clock time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Now()
	c.databaseClock = clockReading{clock: clock.Round(0), at: now}
	c.clockRange.include(c.databaseClock)
	c.compareClockLocked(c.databaseClock, now)
}

// ClockSkew compares this node's clock with those of its live peers and the database.
//
// If this node's clock is skewed, bad is true and offset is how far the correct clock is ahead of it, which is more
// than a minute in either direction. Otherwise offset is the median offset of the other clocks. For an even number of
// clocks, it is the middle value that is closer to zero.
func (c *Core) ClockSkew() (offset time.Duration, bad bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.checkClocksLocked()
	others := c.knownClocksLocked(t.now, t.wall)[1:]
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
