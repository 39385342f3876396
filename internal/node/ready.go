package node

import (
	"cmp"
	"fmt"

	"cartd/internal/ops/status"
)

// checks returns the result of each readiness check, and whether the node is ready. A result other than "ok" does not
// always make the node unready. For example, it stays ready during a database outage if enough peers can hold writes.
func (n *Node) checks() (checks map[string]string, ready bool) {
	checks = map[string]string{"serving": "ok", "store": "ok"}
	ready = true
	fail := func(check, reason string) { checks[check], ready = reason, false }
	if !n.serving.Load() {
		fail("serving", "starting")
		return checks, ready
	}
	if n.running.Err() != nil {
		fail("serving", "stopping")
	} else if reason := n.foreignDataDir(); reason != "" {
		fail("serving", reason)
	}
	if flag := n.config.Catalog.Flag(); n.files[flag] != nil {
		if reason := n.files[flag].Status().Summary(); reason != "" {
			checks[flag] = "reload failed; keeping the previous contents: " + reason
		}
	}
	if err := n.firstLoginErr(); err != nil {
		fail("login", err.Error())
	}
	notReady := n.service.Ready()
	ready = ready && notReady == nil
	if unreachable := n.databaseErr(); unreachable != nil {
		checks["store"] = unreachable.Error()
		ready = ready && n.canReachQuorum()
	} else if reason := cmp.Or(n.service.Stalled(), notReady); reason != nil {
		checks["store"] = reason.Error()
	}
	if n.region == nil {
		return checks, ready
	}
	core := n.region.Core()
	checks["peers"] = fmt.Sprintf("%d linked, %d needed", core.Peers(), n.config.Cluster.Tolerate)
	checks["joining"], checks["clock"] = "ok", "ok"
	if n.joining.Load() {
		fail("joining", "catching up with the store and peers")
		if by := n.region.RefusedBy(); len(by) > 0 {
			fail("joining", fmt.Sprintf("the cluster key was rejected by %s; give this node the same keys as the other nodes", by[0]))
		}
	}
	if region, at := n.region.RegionConflict(); region != "" {
		fail("joining", fmt.Sprintf("the region name was rejected by %s; start this node with --region %s, or correct --join", at, region))
	}
	checks["filling"] = cmp.Or(status.FillProgress(core.Filling()...), "ok")
	if offset, bad := core.ClockSkew(); bad {
		fail("clock", fmt.Sprintf("this node's clock differs from the majority by %s", status.InWords(offset.Abs())))
	}
	return checks, ready
}

// allChecks is like checks, but also reports problems with customers and checkout. These never make the node unready:
// they usually affect all nodes at once, so a load balancer would stop all cart traffic.
func (n *Node) allChecks() (checks map[string]string, ready bool) {
	checks, ready = n.checks()
	if !n.serving.Load() {
		return checks, ready
	}
	if reason := n.customers.status().Unserved(); reason != "" {
		checks["customers"] = reason
	}
	if reason := n.checkoutStatus().Unserved(); reason != "" {
		checks["ledger"] = reason
	}
	return checks, ready
}

// canReachQuorum reports whether enough peers are available to hold a write, either in this region or in remote ones.
func (n *Node) canReachQuorum() bool {
	if n.region == nil {
		return false
	}
	core, needed := n.region.Core(), n.config.Cluster.Tolerate
	return core.Peers() >= needed || core.Abroad() >= needed
}

// Ready reports whether the node is ready, as /readyz does.
func (n *Node) Ready() bool {
	_, ready := n.checks()
	return ready
}
