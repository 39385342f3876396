package node

import (
	"context"
	"fmt"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/ops/status"
)

// A node cannot link with one of a release before 0.6.0, so both would accept writes that the other lacks. A node that finds one
// while it joins therefore exits. An active node only reports it, or one stray node could stop a cluster.

// surveyTimeout bounds how long a starting node waits for its seeds before it serves. A node that has not found a peer stays
// unready for that long anyway.
const surveyTimeout = localPeerTimeout

// surveyCluster waits until the seeds have shown which nodes are running, and then returns the result of tooOldErr. It must
// precede serving, because an unready node accepts writes too.
func (n *Node) surveyCluster(ctx context.Context) error {
	deadline := time.Now().Add(surveyTimeout)
	for !n.region.Surveyed() && time.Now().Before(deadline) {
		if !retry.Sleep(ctx, joinTick) {
			return ctx.Err()
		}
	}
	return n.tooOldErr()
}

// tooOldErr returns an error if a live node is too old to link with.
func (n *Node) tooOldErr() error {
	old, found := n.region.TooOld()
	if !found {
		return nil
	}
	return fmt.Errorf("cannot join the cluster: node %s in region %s runs a release that is too old to replicate with; %s",
		status.ShortName(old.Name), old.Region, status.TooOldRemedy)
}
