// Package demo runs several regions of production nodes in one process, and lets the user inject faults between them.
//
// A [Cluster] starts the nodes. Each has its own address on a simulated network (package network), which has realistic
// latencies between regions. Nodes save carts in their own SQLite stores, or in their region's PostgreSQL database
// (package database). The cluster can kill, pause and restart nodes, and stop databases.
//
// Package history records the deltas that nodes exchange and commit, and package load runs background shoppers. All
// regions share one ledger, which a region cannot reach while it is cut off. They also share the back end of package
// sampleshop, which the visitor can take down or restock.
//
// [Cluster.Handler] serves the demo page and its API. /demo/nodes/NODE/ proxies to a node's real listener, and the rest
// of /demo/ inspects and changes the cluster. Each browser tab has one event stream. It carries the cluster's state at
// every pulse, and relays the cart events of selected nodes.
package demo
