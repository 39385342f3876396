// Package gossip connects the nodes of a cluster. It tracks membership, keeps an authenticated link to each peer, and
// drives a [replication.Core] with the resulting events.
//
// This package owns the sockets, keys, timers and goroutines. Package replication decides what to send to which peer;
// frames and carts are opaque here.
//
// Create a [Node] with [New], open its ports with [Node.Start], and leave the cluster with [Node.Stop]. A Node does all
// I/O through a [Network]. The default is [Internet].
//
// # Membership
//
// The nodes of a region form a memberlist pool. Only messages encrypted with a key of the [Keyring] reach memberlist.
// Because gossip can be replayed, an announced process becomes a member only after it has proved that it is alive now.
// Seeds and lost members are rejoined on the schedule of [Rejoin], so that partitions heal.
//
// Two processes with an [Options.Database] first compare their databases, over a connection to the link port. Package
// samedb has the rules by which they admit or refuse each other.
//
// A process of a release that is too old to link with is a member too. [Node.TooOld] finds it, so that a joining node can give up.
//
// # Links
//
// Each pair of peers shares one mutual TLS connection, which the peer with the smaller start id dials. Both sides prove
// their key and start id, and exchange a hello frame. Then one goroutine writes the frames that [replication.Core.Next]
// returns, and another passes incoming frames to [replication.Core.Receive].
//
// # Forwarded requests
//
// Requests that are forwarded to a cart's owner use separate connections to the link port. [Node.Dial] opens such a
// connection, and the listener returned by [Node.Requests] accepts it.
//
// # Regions
//
// The nodes of all regions form a second memberlist pool, the WAN pool. The bridges of each region use it to find the
// bridges of remote regions and link to them.
package gossip
