package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/pg/primary"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

// sameLedgerServer blocks checkout while another node uses the ledger on a promoted server that this node lists, but does not
// use. It has no topic of its own; see findPromotedLedger.
var sameLedgerServer = agreement{
	logBlocked: func(log *slog.Logger, conflict string) {
		log.Error("not opening or completing checkouts, because the ledger is in use on two servers; "+
			"stop the one that lacks the latest real sales, and checkout resumes without a restart", "why", conflict)
	},
	logAgreed: func(log *slog.Logger, _ string) {
		log.Info("no node is seen to use the ledger on another listed server any more; opening and completing checkouts again")
	},
	errConflict: errors.New("the nodes use the ledger on different servers"),
}

// findPromotedLedger is the veto of the ledger's gate.
//
// Nodes whose URL has one host leave no record of a failover, so a node that lists both servers takes the promoted one for a
// drill's copy, and stays on the old primary. The database cannot tell the two cases apart, but the cluster can: a drill's nodes
// are not members, and announce no health checks. This node never changes its server for that reason, because one misdirected
// member could then move the whole shop to a copy.
func (n *Node) findPromotedLedger(ledgerID string) (violated *agreement, conflict string) {
	for _, r := range n.sales.shared.Rivals() {
		if !r.Unused {
			continue
		}

		others, _ := n.region.Announcements(topics.LedgerCheck.Name())
		check, found := newestChecks(others)[sqlledger.HashServer(ledgerID, r.Incarnation)]
		if found {
			// The advice comes early, because status shortens a long finding.
			const format = "the ledger has two primaries; stop %s, unless the promoted %s, which %s uses, is a drill's copy"
			return &sameLedgerServer, fmt.Sprintf(format, r.InUse, r.Host, check.node)
		}
	}
	return nil, ""
}

// secondPrimaries returns the writable servers beside those of the carts and the ledger. It lists each server once.
func (n *Node) secondPrimaries() (all []status.SecondPrimary) {
	var rivals []primary.Rival
	if n.database != nil {
		rivals = n.database.Rivals()
	}
	if n.sales.shared != nil {
		rivals = append(rivals, n.sales.shared.Rivals()...)
	}
	for _, r := range rivals {
		listed := slices.ContainsFunc(all, func(p status.SecondPrimary) bool { return p.Server == r.Host })
		if !listed {
			all = append(all, status.SecondPrimary{Server: r.Host, InUse: r.InUse, Unused: r.Unused})
		}
	}
	return all
}
