package rules

import (
	"slices"
	"time"

	"cartd/crdt"
)

// A customer's cart is created again under the same id after it has been purged. A device may still have a context of
// the earlier cart, whose events no node will ever have again. Requests do not wait for such a context. It still narrows
// their removals, so that the device cannot remove what it has not seen.

// dayOf returns the number of days from 1970 to t.
func dayOf(t time.Time) uint32 { return uint32(max(0, t.Unix()) / (24 * 60 * 60)) }

// Dated reports whether c says when its cart expires. It is false for a nil context.
func (c *Context) Dated() bool { return c != nil && c.expires != 0 }

// Expired reports whether c is dated, and the cart as the client saw it has expired by now.
func (c *Context) Expired(now Moment) bool {
	return c.Dated() && dayOf(now.Add(now.Doubt)) >= c.expires
}

// Predates reports whether s is a customer cart that has none of the events of c. If s is known to be complete, c must
// be from an earlier cart with the same id. It is also true if c was issued before contexts had dates, and s has dropped
// history since.
func (c *Context) Predates(s *State) bool {
	if c.Empty() || KindOf(s) != CustomerCart {
		return false
	}
	if s.VV.Cutoff() != 0 && !c.Dated() && !c.partial {
		return true
	}
	hasCheckpoint := func(name uint64) bool { _, found := checkpointsOf(s).find(name); return found }
	hasReplica := func(d crdt.Dot) bool { return s.VV.Get(d.Replica) > 0 }
	return !slices.ContainsFunc(c.checkpoints, hasCheckpoint) && !slices.ContainsFunc(c.vv, hasReplica)
}
