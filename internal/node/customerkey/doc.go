// Package customerkey decides whether a node may serve customers with its customer key.
//
// Cart ids are derived from that key, so two different keys would give one customer two carts. To prevent this, each
// node announces its key's fingerprint and stage: configured, serving, or used to create carts. Only the key at the
// highest stage serves. If two keys have both created carts, neither does.
//
// Stages are not saved. After a restart, a node checks the ids of the customer carts in the store to find out whether
// its key created them.
//
// Standalone nodes announce nothing. Unless they are given a key, they agree on one through their database ([Agree]).
package customerkey
