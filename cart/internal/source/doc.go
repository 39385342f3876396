// Package source gives the layers of the cart service their sources of carts outside memory: the store and other nodes.
// An [Env] bundles them with the node's [Mode], clock, tasks and logger.
//
// A single query of the store or the peers belongs here, and so does a rule about what the deployment mode allows. The package
// holds no carts, and starts no loop.
package source
