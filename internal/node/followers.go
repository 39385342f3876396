package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"cartd/cart/checkout/sqlledger"
	"cartd/gossip/replication"
	"cartd/internal/node/topics"
)

// Only a few nodes of a region, the ledger's followers, read and retain every sale. A node announces that it is one only while
// it is up to date, and stops following only while it is linked to enough others that announce so. A fault therefore adds
// followers instead of removing them.
const maxFollowers = 3

// reviewFollowers decides whether this node follows the ledger, and announces whether it does. self is this node.
func (n *Node) reviewFollowers(ctx context.Context, self replication.Member) {
	ledger := n.sales.shared
	id, _ := ledger.ID(ctx) // empty during an outage, so that no peer matches
	// A peer can stand in for this node only if it retains the same sales for as long, also across a restart.
	terms := fmt.Sprintf("%.32s %d %t", id, n.config.DatabaseLag.Milliseconds(), n.config.usesDataDir())

	var others []replication.Member
	n.region.Core().EachAnnouncement(topics.LedgerFollower.Name(), func(peer replication.Member, linked bool, value string) {
		if linked && peer.State == replication.Active && value == terms {
			others = append(others, peer)
		}
	})
	follower := mustFollow(self, others)
	if !follower {
		n.sales.standIns = others
	}
	ledger.SetFollower(follower)
	n.exchangeChecks(self)
	n.watchForLedgerCopy()
	if !ledger.Following() {
		terms = ""
	}
	topics.LedgerFollower.Announce(n.region, terms, n.log)
}

// exchangeChecks ends this node's wait once one of its stand-ins has found the ledger complete, or none is linked. Later
// followers do not count, because they never read the lost sales. It then announces this node's latest check.
func (n *Node) exchangeChecks(self replication.Member) {
	passed, noticed := n.sales.shared.HealthChecks()
	var peerWaits, standInLinked, confirmed, represented bool
	n.region.Core().EachAnnouncement(topics.LedgerCheck.Name(), func(peer replication.Member, linked bool, value string) {
		if !linked {
			return
		}
		check := parseLedgerCheck(value)
		peerWaits = peerWaits || check.waits
		if peer.Start < self.Start && check.represents(passed) {
			represented = true
		}
		if slices.ContainsFunc(n.sales.standIns, func(m replication.Member) bool { return m.Start == peer.Start }) {
			standInLinked = true
			confirmed = confirmed || check.passed.Covers(noticed)
		}
	})
	if confirmed || !standInLinked {
		n.sales.shared.Resume(noticed)
	}

	health := n.sales.shared.Health()
	n.sales.identified = n.sales.identified || health.Identified
	own := ledgerCheck{waits: noticed != sqlledger.HealthCheck{}, passed: passed}
	switch {
	case n.sales.identified:
		own.kind = checkIdentified
	case health.Available:
		own.kind = checkUnidentified
	}
	switch {
	case own.waits || peerWaits:
	case represented: // each change costs a round of adverts, and one node is enough to show that a server is in use
		own = ledgerCheck{}
	default:
		own = own.coarse()
	}
	topics.LedgerCheck.Announce(n.region, own.String(), n.log)
}

// mustFollow reports whether self is among the best maxFollowers of itself and the other followers. The best are in different
// zones. Beyond that, the lowest start ids win, so that all nodes agree.
func mustFollow(self replication.Member, others []replication.Member) bool {
	candidates := append(slices.Clone(others), self)
	slices.SortFunc(candidates, func(a, b replication.Member) int { return cmp.Compare(a.Start, b.Start) })
	var firstOfZone, rest []uint64
	zones := make(map[string]bool)
	for _, m := range candidates {
		if zones[m.Zone] {
			rest = append(rest, m.Start)
		} else {
			firstOfZone = append(firstOfZone, m.Start)
		}
		zones[m.Zone] = true
	}
	return slices.Index(slices.Concat(firstOfZone, rest), self.Start) < maxFollowers
}
