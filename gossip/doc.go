// Package gossip connects the nodes of a cluster: it finds out who is there, keeps a link with each peer, and drives a
// [replication.Core] with what comes of that. Sockets, keys, timers and goroutines are here. What is sent to whom is not: that
// is package replication, and this one never looks into a frame or a cart.
//
// A [Node] does its I/O through a [Network], which is the Internet unless somebody puts another one in its place.
//
// # Membership (members*.go)
//
// The nodes of a region are a pool of memberlist. A gate lets only what is encrypted with a key of the [Keyring] reach it.
// A process that it announces is a member once it has proved that it is alive now. Seeds and lost members are joined again
// and again, so that partitions heal.
//
// # Links (link*.go)
//
// Two peers have one TLS connection, which the one with the smaller start id dials. Each proves its key and its start id,
// and they exchange hellos. Then one goroutine writes what [replication.Core.Next] returns, and another hands what it reads to
// [replication.Core.Receive].
//
// # Requests (requests.go)
//
// A request that is forwarded to an owner takes a connection of its own kind at the link port: [Node.Dial] opens one, and
// [Node.Requests] hands out those that came.
//
// # Regions (wan*.go)
//
// The nodes of all regions are a second pool. There the bridges of each region find those of the others, and link with them.
package gossip
