// Package node assembles and runs one cartd node. It is used by cartd serve, the demo and tests.
//
// [Start] opens the admin listener first, then the store and the ledger. It then starts the cart service and, in a
// cluster, gossip and replication. The public API starts last. A clustered node is ready once it has joined its region,
// and forwards requests for carts that it does not own.
//
// Each part registers a shutdown step, and [Node.Stop] runs the steps in reverse order. The node drains, finishes its
// requests, saves its unsaved changes or leaves them to peers or a spill file, and closes the store.
//
// A node uses only the addresses, files and databases in its [Config], and the temporary directory. It parses no flags,
// although its messages name them. The only environment variables that affect it are those of systemd and of its
// libraries.
package node
