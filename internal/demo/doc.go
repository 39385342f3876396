// Package demo runs several regions of production nodes in one process, and lets a person break what is between them.
//
// A [Cluster] starts the nodes, each with a data directory and an address of its own in a network of package network,
// where latencies between regions are real and faults can be made. It kills and pauses nodes, and starts them again.
// Package history listens to what they send each other, and package load sends shoppers to them. All share one ledger,
// which a region does not reach while it is cut off.
//
// [Cluster.Handler] is what the page of the demonstration asks. Under /demo/nodes/NODE/ that is the API of a node, through
// its real listener; the rest of /demo/ looks at the cluster and changes it. A tab has one stream of events: the state, at
// each beat of the pulse, and a cart at each of some nodes, from their own streams.
package demo
