package node

import (
	"cartd/cart"
	"cartd/gossip/replication"
)

// The service finds a replicator's capabilities at run time. This is the lowest package that imports both sides, so it
// makes a renamed method a compile error.
var _ cart.FullReplicator = (*replication.Core)(nil)
