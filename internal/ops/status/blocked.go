package status

import (
	"slices"
	"strings"
)

const (
	forgetCommand = "cartd regions forget"
	checkSales    = "make sure that this node's ledger has the sales of all regions"
)

// forgetAdvice says how to forget one of the regions.
func (doc *Document) forgetAdvice(regions ...string) string {
	return doc.afterLedgerCheck("run " + forgetCommand + " " + nameOrPlaceholder(regions))
}

// afterLedgerCheck adds a precaution to advice that gives up another region, if their ledgers may differ. This node could
// otherwise sell the same units again.
func (doc *Document) afterLedgerCheck(advice string) string {
	c := doc.Checkout
	ledgersMayDiffer := c != nil && (c.Uncompared || c.Refusal != "" || doc.AwaitsRegions)
	if ledgersMayDiffer {
		return checkSales + ", then " + advice
	}
	return advice
}

// absentRegions returns the names of the remote regions that are unreachable, and not forgotten.
func (doc *Document) absentRegions() []string {
	names := slices.Clone(doc.RecalledRegions)
	for _, r := range doc.Regions {
		if !r.Reachable {
			names = append(names, r.Region)
		}
	}
	return names
}

// blockingRegions reports the absent regions whose last known settings make this node reject requests. Forgetting is the
// last resort, because a region that is only cut off may still sell.
func (all *findings) blockingRegions(doc *Document) {
	for _, region := range doc.absentRegions() {
		// Nodes of all releases name the conflicting region only at the end of these messages.
		otherLedger := doc.Checkout != nil && strings.HasSuffix(doc.Checkout.Refusal, " in "+region)
		otherKey := doc.Customers != nil && strings.HasSuffix(doc.Customers.Refusal, " in "+region)
		otherEndpoint := doc.Pricing != nil && strings.HasSuffix(doc.Pricing.Mismatch, " in "+region+" has")

		var blocked []string
		if otherKey {
			blocked = append(blocked, "customers' carts")
		}
		if otherEndpoint {
			blocked = append(blocked, "quotes")
		}
		if otherEndpoint || otherLedger {
			blocked = append(blocked, "checkouts")
		}
		if len(blocked) == 0 {
			continue
		}

		level := OK // a missing endpoint must not block the rolling restart that adds it
		if otherLedger || otherKey {
			level = AtRisk
		}
		all.add(level, "blocked", "%s are blocked by the last known settings of %s; reconnect it, or correct the setting; "+
			"if it is stopped for good, %s", joinWithAnd(blocked), region, doc.forgetAdvice(region))
	}
}

// joinWithAnd formats a list that is not empty as "a, b and c".
func joinWithAnd(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// awaitedLedgers reports a node that rejects checkouts because it has not compared its ledger with all others since it
// started. That is brief, and not reported, if all peers and regions are connected.
func (all *findings) awaitedLedgers(doc *Document) {
	c := doc.Checkout
	waits := c != nil && c.Uncompared && c.Refusal == "" && c.LastError == ""
	if !waits {
		return
	}

	var peers []string
	for _, l := range doc.Links {
		unlinkedMember := !l.Up && doc.leadsToMember(l) && !doc.replaced(l)
		if unlinkedMember {
			peers = append(peers, ShortName(l.Peer))
		}
	}
	if len(peers) > 0 {
		all.add(AtRisk, "ledger", "checkout is unavailable until all nodes of this region have reported their ledger; "+
			"restore the connection to %s", joinWithAnd(peers))
		return // an absent region may have reported long ago
	}

	if absent := doc.absentRegions(); len(absent) > 0 {
		all.add(AtRisk, "ledger", "checkout is unavailable until all regions have reported their ledger; "+
			"reconnect %s; if one is stopped for good, %s", joinWithAnd(absent), doc.forgetAdvice(absent...))
	}
}
