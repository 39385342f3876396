// Package restore joins the carts of a backup into a store.
//
// [Run] reads each cart of the source, joins it with the [Target]'s copy, and commits the changed carts in batches.
// Nothing is overwritten, so a restore can safely be repeated. Run opens both stores itself, never modifies the source,
// and contacts no node.
//
// The ledger is joined in the same way, either with the carts or on its own. If the backup and the target have
// different customer keys, Run chooses one and moves the other key's carts to the ids that the chosen key derives.
// [Backup] writes a file that contains the carts, the ledger and the key.
package restore
