package replication

import (
	"cmp"
	"slices"
	"time"
)

// maxBridges is the number of bridges per region.
const maxBridges = 2

// elect returns the bridges of a region: the members whose gossip addresses have the highest hashes. Members that are
// draining or have no WAN address are not eligible.
//
// A joining member is elected only if there are too few active ones. This lets the first nodes of a restarting region
// fetch carts from other regions before they become active.
//
// All nodes with the same member list get the same result, and losing one member changes at most one bridge. If two
// processes share an address, because one has replaced the other, both are elected.
func elect(members []Member) (bridges []Member) {
	candidates := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.WANAddr == "" || m.State == Draining })
	slices.SortFunc(candidates, func(a, b Member) int {
		return cmp.Or(cmp.Compare(flag(b.State == Active), flag(a.State == Active)), byElection(a, b))
	})
	addresses, last := 0, ""
	for _, m := range candidates {
		if m.GossipAddr != last {
			addresses++
			last = m.GossipAddr
		}
		if addresses > maxBridges {
			break
		}
		bridges = append(bridges, m)
	}
	return bridges
}

// byElection orders bridge candidates from most to least preferred.
func byElection(a, b Member) int {
	return cmp.Or(
		cmp.Compare(hashAddr(b.GossipAddr), hashAddr(a.GossipAddr)),
		cmp.Compare(a.GossipAddr, b.GossipAddr),
		cmp.Compare(a.Start, b.Start),
	)
}

// resignAfter is how long a node remains a bridge after losing an election. The delay lets its successor connect first,
// and keeps a flapping member from closing links.
const resignAfter = 3 * time.Second

// Term tracks whether a process is a bridge of its region. A term begins when the process is elected and ends 3 s after
// it is no longer elected. A Term is not safe for concurrent use.
type Term struct {
	bridge       bool
	ends         time.Time // when the term ends; zero unless the bridge has lost an election
	abstainUntil time.Time // a joining process abstains until then, because it may not know all members yet
}

// NewTerm returns the Term of a process that starts at now. joins reports whether the process is joining other members
// of its region. If so, it abstains from elections for up to 2 s while it discovers them.
func NewTerm(joins bool, now time.Time) *Term {
	t := &Term{}
	if joins {
		t.abstainUntil = now.Add(discoveryTimeout)
	}
	return t
}

// Hold runs an election among self and the other members of the region, and reports whether self is a bridge. Call it
// whenever the members may have changed. If again is not 0, also call it after that delay.
func (t *Term) Hold(self Member, others []Member, now time.Time) (bridge bool, again time.Duration) {
	if wait := t.abstainUntil.Sub(now); wait > 0 && self.State == Joining {
		return false, wait
	}
	bridges := elect(append(slices.Clone(others), self))
	elected := slices.ContainsFunc(bridges, func(m Member) bool { return m.Start == self.Start })
	return t.next(elected, now)
}

// next records whether this process won the latest bridge election, and reports whether it is a bridge now. A bridge
// that loses stays one for resignAfter. During that time, again is the delay after which to call next again; otherwise
// it is 0. Repeating a result does not restart that time.
func (t *Term) next(elected bool, now time.Time) (bridge bool, again time.Duration) {
	switch {
	case elected:
		t.bridge, t.ends = true, time.Time{}
	case t.bridge && t.ends.IsZero():
		t.ends = now.Add(resignAfter)
	case t.bridge && !now.Before(t.ends):
		t.bridge, t.ends = false, time.Time{}
	}
	if t.ends.IsZero() {
		return t.bridge, 0
	}
	return t.bridge, t.ends.Sub(now)
}

// RemoteBridges returns the members of others that are bridges of a region other than self's. others should be the
// members of the WAN pool. A bridge keeps a link to each returned member.
func RemoteBridges(self Member, others []Member) []Member {
	return slices.DeleteFunc(slices.Clone(others), func(m Member) bool { return m.Region == self.Region || !m.Bridge })
}
