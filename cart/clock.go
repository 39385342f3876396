package cart

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// This file is about the clock on the wall. It makes the timestamps of events and tells which carts have expired,
// and nothing else. It may be wrong, and be set at any moment, by seconds or by weeks. So nothing is decided by it that
// others know better, and nothing that cannot be taken back before others were asked.

const (
	// askClocks is how long the word of the other nodes that this one's clock is right counts, unless that was set meanwhile.
	askClocks = time.Second
	// farBehind is how far a clock has to have been behind for the carts of that time to live on: less they can spare.
	farBehind = 24 * time.Hour
)

// wallClock is what a Service knows of the one on its wall.
type wallClock struct {
	last    atomic.Pointer[reading]
	reading sync.Mutex // locked by who makes the next
	renewed int        // for how many steps the carts of before were; the janitor's
}

// reading is what the clock was like at a moment.
type reading struct {
	at    int64          // in elapsed nanoseconds
	lead  int64          // of the clock over the time that passes: it changes when the clock is set
	off   time.Duration  // how far the right time is ahead of it, as the other nodes say; 0 while it is right
	doubt time.Duration  // likewise, as many others say as say that it is right: never more than 0, as no cart expires by a guess
	since crdt.Timestamp // what it said at the start, or when it was set by far
	slow  []rules.SlowPeriod
	steps int // by which it was set ahead by far
}

// newReading returns what is known of a clock at the start: nobody was asked yet.
func newReading(wall time.Time, elapsed int64) *reading {
	return &reading{lead: wall.UnixNano() - elapsed, since: crdt.TimestampAt(wall)}
}

// readClock returns what the clock is like, and what it says.
func (s *Service) readClock() (r *reading, wall time.Time) {
	last := s.clock.last.Load()
	if at, lead, wall := s.lead(); last.off == 0 && at-last.at < int64(askClocks) && time.Duration(lead-last.lead).Abs() < time.Second {
		return last, wall
	}
	s.clock.reading.Lock()
	defer s.clock.reading.Unlock()
	last = s.clock.last.Load()
	at, lead, wall := s.lead() // again, for who waited: the clock may have been set
	next := last.set(time.Duration(lead-last.lead), wall)
	next.at, next.lead = at, lead
	if s.replicator != nil {
		switch offset, bad := s.replicator.ClockSkew(); {
		case bad:
			next.off = offset
		case offset < -time.Minute:
			next.doubt = offset
		}
	}
	s.clock.last.Store(&next)
	return &next, wall
}

// lead returns how far the clock is ahead of the time that passes, and both.
func (s *Service) lead() (at, lead int64, wall time.Time) {
	at, wall = s.elapsed(), s.now()
	return at, wall.UnixNano() - at, wall
}

// set returns a reading after a clock was set by a step, to the time on the wall.
func (r *reading) set(step time.Duration, wall time.Time) reading {
	next := reading{since: r.since, slow: r.slow, steps: r.steps}
	if step.Abs() < farBehind {
		return next
	}
	next.since, next.slow = crdt.TimestampAt(wall), nil
	for _, p := range r.slow {
		if p.Behind += step; p.Behind >= farBehind {
			next.slow = append(next.slow, p)
		}
	}
	if step > 0 {
		next.slow = append(next.slow, rules.SlowPeriod{From: r.since, To: crdt.TimestampAt(wall.Add(time.Millisecond - step)), Behind: step})
		next.steps++
	}
	return next
}

func (s *Service) moment() rules.Moment {
	r, wall := s.readClock()
	return rules.Moment{Time: wall.Add(r.off), Doubt: r.doubt, Slow: r.slow}
}

// undatable refuses an event that this node would give a wrong time, before anything is changed.
func (s *Service) undatable() error {
	if r, _ := s.readClock(); r.off != 0 {
		return &rules.Error{Reason: rules.NotDurable, Detail: fmt.Sprintf("the clock of this node is off by %v, as the other ones say: nothing was changed", r.off.Abs().Round(time.Second))}
	}
	return nil
}

// renew writes to the carts that were last written to while the clock was days behind, so that they live for as long as they
// would have. It is called once a tick.
func (s *Service) renew() {
	r, _ := s.readClock()
	if r.steps == s.clock.renewed || r.off != 0 {
		return
	}
	s.clock.renewed = r.steps
	s.background(func() {
		for i := range s.shards {
			for _, id := range s.shards[i].residentIDs(func(restingCart) bool { return true }) {
				if s.running.Err() != nil {
					return
				}
				if cart := s.shards[i].peek(id); cart == nil || !cart.writtenIn(r.slow) {
					continue
				}
				ctx, cancel := s.scheduler.WithTimeout(s.running, loadWait)
				err := s.touch(ctx, id, ownAccess)
				cancel()
				if err != nil {
					s.log.Warn("a cart was made while the clock was behind, and seems older than it is", "cart", id.String(), "error", err)
				}
			}
		}
	})
}

// writtenIn reports whether this residence wrote the cart last in one of the periods.
func (r *resident) writtenIn(periods []rules.SlowPeriod) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest.VV.Get(r.replica) > 0 && slices.ContainsFunc(periods, func(p rules.SlowPeriod) bool { return p.Covers(r.latest.Lifetime.Updated, 0) })
}
