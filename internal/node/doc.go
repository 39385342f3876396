// Package node puts one cartd together and runs it, for cartd serve, the demo and tests alike.
//
// [Start] opens the operators' listener first, then the store, the cart service on it, in a cluster the connection with the
// other nodes, and last the listener for clients. A node of a cluster is ready once it has joined, and forwards requests for
// carts that it does not own. Each part registers how it stops, and [Node.Stop] takes these steps in reverse: drain, finish
// requests, save what the store lacks or leave it to peers or a file, close.
//
// A node touches the addresses, files and database of its [Config], and the temporary folder. It parses no flags, though its
// messages name them, and of the environment it heeds only the variables of systemd and of the libraries that it uses.
package node
