package clock

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

const (
	// skewCheckTTL is how long a passed skew check is cached. A clock step invalidates it.
	skewCheckTTL = time.Second
	// largeStep is the smallest step that is recorded. A cart that was written while the clock was behind by less
	// loses only a small part of its lifetime.
	largeStep = 24 * time.Hour
	// MaxStep is how far the wall clock may be stepped between two purges without being suspected.
	MaxStep = 5 * time.Minute
	// Tick is the interval of the service's periodic work, and the unit of the coarse clock by which carts age.
	Tick = time.Second
)

// SkewFunc returns how far the other nodes' clocks are ahead of this node's, and whether they outvote it.
type SkewFunc func() (offset time.Duration, wrong bool)

// Clock is a node's source of time. It is safe for concurrent use.
type Clock struct {
	// Wall returns the uncorrected wall clock. It is a field so that passing it on does not allocate.
	Wall func() time.Time

	uptime func() time.Duration
	skew   SkewFunc
	last   atomic.Pointer[Reading]
	mu     sync.Mutex // serializes updates of last
}

// New returns a Clock. A nil wall or uptime selects the system's clock. If skew is nil, there are no other nodes.
func New(wall func() time.Time, uptime func() time.Duration, skew SkewFunc) *Clock {
	if wall == nil {
		wall = time.Now
	}
	if uptime == nil {
		start := time.Now()
		uptime = func() time.Duration { return time.Since(start) }
	}
	c := &Clock{Wall: wall, uptime: uptime, skew: skew}
	_, lead, now := c.sample()
	c.last.Store(&Reading{Lead: lead, since: crdt.TimestampAt(now)})
	return c
}

// Elapsed returns monotonic nanoseconds. It starts at one day, so that a zero timestamp means "long ago".
func (c *Clock) Elapsed() int64 { return int64(c.uptime() + 24*time.Hour) }

// Lead returns the [Reading.Lead] of the latest reading, without taking a new one.
func (c *Clock) Lead() int64 { return c.last.Load().Lead }

func (c *Clock) sample() (elapsed, lead int64, wall time.Time) {
	elapsed, wall = c.Elapsed(), c.Wall()
	return elapsed, wall.UnixNano() - elapsed, wall
}

// Read returns the current assessment of the wall clock, and its uncorrected time.
func (c *Clock) Read() (r *Reading, wall time.Time) {
	last := c.last.Load()
	at, lead, wall := c.sample()
	if last.Offset == 0 && at-last.at < int64(skewCheckTTL) && time.Duration(lead-last.Lead).Abs() < time.Second {
		return last, wall
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	last = c.last.Load()
	at, lead, wall = c.sample() // the clock may have been stepped while this call waited for the lock
	next := last.afterStep(time.Duration(lead-last.Lead), wall)
	next.at, next.Lead = at, lead
	if c.skew != nil {
		switch offset, wrong := c.skew(); {
		case wrong:
			next.Offset, next.Doubt = offset, min(0, -offset)
		case offset < -time.Minute:
			next.Doubt = offset
		}
	}
	c.last.Store(&next)
	return &next, wall
}

// Moment returns the time by which to judge expiry: the wall clock, corrected by the other nodes' clocks.
func (c *Clock) Moment() rules.Moment {
	r, wall := c.Read()
	return rules.Moment{Time: wall.Add(r.Offset), Doubt: r.Doubt, Slow: r.Slow}
}

// CheckWritable returns an error if the other nodes say that the wall clock is wrong, so that an event would be
// misdated. Call it before changing anything.
func (c *Clock) CheckWritable() error {
	if r, _ := c.Read(); r.Offset != 0 {
		return &rules.Error{Reason: rules.NotDurable, Detail: fmt.Sprintf("this node's clock is off by %v according to the other nodes; nothing was changed, so retry at another node", r.Offset.Abs().Round(time.Second))}
	}
	return nil
}

// ExpiredError returns the error for a request to a cart whose lifetime has ended.
func ExpiredError(l crdt.Lifetime) error {
	return &rules.Error{Reason: rules.Expired, Detail: "the cart expired at " + l.Expires.Time().Format(time.RFC3339)}
}
