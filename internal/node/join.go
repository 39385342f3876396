package node

import (
	"context"
	"time"

	"cartd/gossip/replication"
)

const (
	// joinTimeout bounds how long a new node stays unready while it catches up with its peers. During a database
	// outage, it bounds only the wait for members that the node has no link with.
	joinTimeout      = 10 * time.Second
	localPeerTimeout = 2 * time.Second // how long it waits for a first peer in its region
	// remotePeerTimeout is how long a new node waits to reach a remote region. It is longer than localPeerTimeout,
	// because a region's first node waits for local peers before it connects to other regions.
	remotePeerTimeout = 5 * time.Second
	joinTick          = 20 * time.Millisecond
)

// join waits until mayBeActive returns true, and then marks the node as active. It returns early if ctx is done. If the
// node becomes active through a timeout, repair later fetches the changes that it is missing.
func (n *Node) join(ctx context.Context) {
	ticker := time.NewTicker(joinTick)
	defer ticker.Stop()
	began := time.Now()
	for !n.mayBeActive(time.Since(began)) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
	n.joining.Store(false)
	n.region.SetState(replication.Active)
	core := n.region.Core()
	n.log.Info("active", "linked", core.Peers(), "indexed", n.service.Indexed(), "synced", core.Synced())
}

// mayBeActive reports whether other nodes may rely on this one, which has been joining for the duration waited. That is
// never the case while a peer rejects its cluster key or its region name.
//
// Normally the node must have found a peer, if it has seeds, indexed the store, and synchronized with its peers and the
// reachable remote regions. After joinTimeout it becomes active regardless. During a database outage, it instead needs
// the unsaved changes of all linked peers, however long that takes.
func (n *Node) mayBeActive(waited time.Duration) bool {
	if region, _ := n.region.RegionConflict(); region != "" || len(n.region.RefusedBy()) > 0 {
		return false
	}
	core := n.region.Core()
	foundLocal := len(n.config.Cluster.Join) == 0 || core.Peers() > 0 || waited > localPeerTimeout
	timedOut := waited > joinTimeout
	if n.databaseErr() != nil {
		linked, unlinked := n.region.Uncovered()
		doneWithUnlinked := unlinked == 0 || timedOut
		return foundLocal && linked == 0 && doneWithUnlinked
	}
	foundRemote := len(n.config.Cluster.JoinWAN) == 0 || core.Abroad() > 0 || waited > remotePeerTimeout
	caughtUp := foundLocal && foundRemote && n.service.Indexed() && core.Synced() && core.SyncedAbroad()
	return caughtUp || timedOut
}
