package clock

import (
	"errors"
	"fmt"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Reading is an immutable assessment of the wall clock.
type Reading struct {
	// Lead is the wall clock minus elapsed time, in nanoseconds. It changes when the wall clock is stepped.
	Lead int64
	// Offset is how far the correct time is ahead of the wall clock, according to a majority of the nodes. It is zero
	// unless they outvote this node.
	Offset time.Duration
	// Doubt leads from the corrected time to the earlier of the clocks that disagree: to the other nodes' if the vote is
	// tied, and to this node's if a majority is ahead of it, since that can be wrong too. It is never positive, so that no
	// cart expires on a guess.
	Doubt time.Duration
	// Slow lists the periods in which the wall clock is now known to have been at least a day behind.
	Slow []rules.SlowPeriod
	// Steps counts the forward steps of a day or more.
	Steps int

	at    int64          // when the reading was taken, in elapsed nanoseconds
	since crdt.Timestamp // the wall clock at startup, or after its last large step
}

// slowMargin extends a slow period at both ends. Peers with an equally wrong clock may start a little earlier or be
// corrected a little later, and a cart that they write meanwhile would otherwise look expired.
const slowMargin = 5 * time.Minute

// afterStep returns r's history after the wall clock was stepped by step and now shows wall.
func (r *Reading) afterStep(step time.Duration, wall time.Time) Reading {
	next := Reading{since: r.since, Slow: r.Slow, Steps: r.Steps}
	if step.Abs() < largeStep {
		return next
	}
	next.since, next.Slow = crdt.TimestampAt(wall), nil
	for _, p := range r.Slow {
		p.Behind += step
		if p.Behind >= largeStep {
			next.Slow = append(next.Slow, p)
		}
	}
	if step > 0 {
		start := crdt.TimestampAt(r.since.Time().Add(-slowMargin))
		end := crdt.TimestampAt(wall.Add(slowMargin - step))
		next.Slow = append(next.Slow, rules.SlowPeriod{From: start, To: end, Behind: step})
		next.Steps++
	}
	return next
}

var errSuspect = errors.New("cart: the clock may be wrong")

// Suspect returns an error if other nodes outvote the wall clock, or if it was stepped by more than [MaxStep] since it
// had the given lead.
func (r *Reading) Suspect(lead int64) error {
	switch step := time.Duration(r.Lead - lead); {
	case r.Offset != 0:
		return fmt.Errorf("%w: it is off by %v according to the other nodes", errSuspect, r.Offset.Abs().Round(time.Second))
	case step.Abs() > MaxStep:
		return fmt.Errorf("%w: it was stepped by %v", errSuspect, step.Round(time.Second))
	}
	return nil
}

// Safeguard delays a sweep that may be caused by a clock that jumped ahead.
type Safeguard struct {
	// Delay is both how overdue a cart must be to raise the suspicion, and how long the sweep then waits.
	Delay time.Duration
	// Await starts the wait unless it is running, and calls warn if it starts it. It reports whether the wait is over,
	// and returns the gap that applies from then on.
	Await func(gap time.Duration, warn func()) (_ time.Duration, over bool)
	// Reset cancels the wait. It is called when a sweep has reached the last cart.
	Reset func()
}
