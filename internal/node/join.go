package node

import (
	"context"
	"time"

	"cartd/gossip"
)

const (
	// joinTimeout bounds how long a node is not ready because it may lack what other nodes have. While the database
	// cannot be read it bounds only how long it waits for those that it has no link with.
	joinTimeout      = 10 * time.Second
	localPeerTimeout = 2 * time.Second // of that, because it has not met any
	// meetAbroadTimeout is longer: the first node of a region waits for others before it reaches other regions.
	remotePeerTimeout = 5 * time.Second
	joinTick          = 20 * time.Millisecond
)

// join makes the node an active one as soon as it has met another one, if it knows of any, and has what that
// has, and what other regions have that can be reached: while the database cannot be read, of it what the database
// lacks. What it does not find out in time, repair finds later.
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
	n.region.SetState(gossip.Active)
	core := n.region.Core()
	n.log.Info("active", "linked", core.Peers(), "indexed", n.service.Indexed(), "synced", core.Synced())
}

// mayBeActive reports whether a node that has waited for so long may be counted on by others.
func (n *Node) mayBeActive(waited time.Duration) bool {
	if len(n.region.RefusedBy()) > 0 {
		return false
	}
	core := n.region.Core()
	foundLocal := len(n.config.Cluster.Join) == 0 || core.Peers() > 0 || waited > localPeerTimeout
	timedOut := waited > joinTimeout
	if n.databaseErr() != nil {
		linked, unlinked := n.region.Uncovered()
		return foundLocal && linked == 0 && (unlinked == 0 || timedOut)
	}
	foundRemote := len(n.config.Cluster.JoinWAN) == 0 || core.Abroad() > 0 || waited > remotePeerTimeout
	return foundLocal && foundRemote && n.service.Indexed() && core.Synced() && core.SyncedAbroad() || timedOut
}
