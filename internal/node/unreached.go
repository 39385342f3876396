package node

import (
	"fmt"

	"cartd/gossip/replication"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

// unreachedDatabase returns a message for the operator if a starting node of a cluster has never reached its database or its
// separate ledger, while a linked peer reaches its own. The address is then probably wrong, so a rollout must stop at this
// node. In an outage no peer succeeds, and the result is "".
func (n *Node) unreachedDatabase() string {
	if n.wasReady.Load() {
		return ""
	}

	if n.database != nil && !n.database.WasReached() {
		if peer := n.region.DatabaseWriter(); peer != "" {
			return n.reportUnreached("database", peer)
		}
	}

	hasSeparateLedger := n.sales.shared != nil && n.config.Checkout.LedgerURL != ""
	if hasSeparateLedger && n.sales.shared.Health().NeverReached {
		if n.region.Core().AwaitsAnnouncements() {
			return "waiting for the peers to announce whether they reach the ledger"
		}
		if peer := n.ledgerUser(); peer != "" {
			return n.reportUnreached("ledger", peer)
		}
	}
	return ""
}

// reportUnreached returns the message for the database or the ledger, and logs the first such message. The first connection
// may still be in progress, as when the URL begins with a silent host.
func (n *Node) reportUnreached(what, peer string) string {
	message := fmt.Sprintf("it has not reached the %s since it started, although %s does; if this lasts, check --%[1]s-url and the network",
		what, status.ShortName(peer))
	n.loggedUnreached.Do(func() { n.log.Warn("this node is not ready", "why", message) })
	return message
}

// ledgerUser returns the name of a linked peer that currently reaches the ledger, or "". A region that reaches the ledger has
// followers, unless its nodes have no --database-lag. Both kinds of node withdraw their announcement in an outage.
func (n *Node) ledgerUser() (name string) {
	core := n.region.Core()
	core.EachAnnouncement(topics.LedgerFollower.Name(), func(peer replication.Member, linked bool, _ string) {
		if linked {
			name = peer.Name
		}
	})
	core.EachAnnouncement(topics.LedgerCheck.Name(), func(peer replication.Member, linked bool, value string) {
		if linked && parseLedgerCheck(value).kind == checkUnidentified {
			name = peer.Name
		}
	})
	return name
}
