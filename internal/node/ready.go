package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"cartd/gossip/replication"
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
			fail("joining", fmt.Sprintf("the cluster key was rejected by %s; give this node the keys of its installation, or correct --join", by[0]))
		}
		if reason := n.databaseRefusal(); reason != "" {
			fail("joining", reason)
		}
	}
	if region, at := n.region.RegionConflict(); region != "" {
		fail("joining", fmt.Sprintf("the region name was rejected by %s; start this node with --region %s, or correct --join", at, region))
	}
	checks["filling"] = cmp.Or(status.FillProgress(core.Filling()...), "ok")
	if reason := n.zoneFault(); reason != "" {
		fail("zone", reason)
	}
	if offset, bad := core.ClockSkew(); bad {
		fail("clock", fmt.Sprintf("this node's clock differs from the majority by %s", status.InWords(offset.Abs())))
	}

	// This comes last, so that it sees every peer that the checks above have counted.
	if reason := n.unreachedDatabase(); reason != "" && checks["login"] == "" {
		fail("login", reason)
	}
	if ready {
		n.wasReady.Store(true)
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

const (
	// joinTimeout bounds how long a new node stays unready while it catches up with its peers. During a database
	// outage, it bounds only the wait for members that the node has no link with.
	joinTimeout = 10 * time.Second
	// localPeerTimeout is how long a new node waits for a first peer in its region. While a seed is silent, and so may be a
	// running peer, only joinTimeout applies.
	localPeerTimeout = 2 * time.Second
	// remotePeerTimeout is how long a new node waits to reach a remote region. It is longer than localPeerTimeout,
	// because a region's first node waits for local peers before it connects to other regions.
	remotePeerTimeout = 5 * time.Second
	joinTick          = 20 * time.Millisecond
)

// join waits until mayBeActive returns true, and then marks the node as active. It returns early if ctx is done. If the
// node becomes active through a timeout, repair later fetches the changes that it is missing. If it finds a node that is too old to
// link with, it aborts this one.
//
// join also maintains n.refused. It returns before a stopping node drains, so a refusal lasts until the listeners close.
func (n *Node) join(ctx context.Context, began time.Time) {
	ticker := time.NewTicker(joinTick)
	defer ticker.Stop()
	lastSilence := began
	for {
		if err := n.tooOldErr(); err != nil {
			n.refused.Store(true)
			n.abort(err)
			return
		}
		if n.region.HasSilentSeed() {
			lastSilence = time.Now()
		}
		n.refused.Store(n.keyOrRegionRejected() || n.databaseRefusal() != "")
		if n.awaitsAdmission() {
			began = time.Now() // the node cannot catch up before it is admitted
		} else if n.mayBeActive(time.Since(began), time.Since(lastSilence)) {
			break
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
	n.refused.Store(false)
	n.joining.Store(false)
	n.region.SetState(replication.Active)
	core := n.region.Core()
	n.log.Info("active", "linked", core.Peers(), "indexed", n.service.Indexed(), "synced", core.Synced())
}

// keyOrRegionRejected reports whether the nodes that should serve reject this node's cluster key or its region name.
func (n *Node) keyOrRegionRejected() bool {
	region, _ := n.region.RegionConflict()
	return region != "" || len(n.region.RefusedBy()) > 0
}

// mayBeActive reports whether other nodes may rely on this one, which has been joining for the duration waited, and has had
// no silent seed for sinceSilence. That is never the case while a peer rejects its cluster key or its region name.
//
// Normally the node must have found a peer, if it has seeds, indexed the store, and synchronized with its peers and the
// reachable remote regions. After joinTimeout it becomes active regardless. During a database outage, it instead needs
// the unsaved changes of all linked peers, however long that takes.
func (n *Node) mayBeActive(waited, sinceSilence time.Duration) bool {
	if n.keyOrRegionRejected() {
		return false
	}
	core := n.region.Core()
	timedOut := waited > joinTimeout
	seemsAlone := min(waited, sinceSilence) > localPeerTimeout
	foundLocal := len(n.config.Cluster.Join) == 0 || core.Peers() > 0 || seemsAlone || timedOut
	if n.databaseErr() != nil {
		linked, unlinked := n.region.Uncovered()
		doneWithUnlinked := unlinked == 0 || timedOut
		return foundLocal && linked == 0 && doneWithUnlinked
	}
	foundRemote := len(n.config.Cluster.JoinWAN) == 0 || core.Abroad() > 0 || waited > remotePeerTimeout
	caughtUp := foundLocal && foundRemote && n.service.Indexed() && core.Synced() && core.SyncedAbroad()
	return caughtUp || timedOut
}
