// Package customerkey decides whether a node may serve customers with the key that it has.
//
// Two keys would give one customer two carts. So each node announces the fingerprint of its key and how far that has got: given,
// serving, or having made carts. The key that has got furthest serves, and where two have made carts neither does. Across
// restarts the store is the witness: the ids of its customers' carts tell which key made them.
package customerkey
