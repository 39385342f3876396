// Package restore joins the carts of a backup into a store.
//
// [Run] reads each cart of the source, joins it with what the [Target] has, and commits in batches what that lacks. So nothing
// is overwritten, and a restore can be repeated. It opens the two stores itself, never changes the source, and talks to no node.
//
// The ledger is joined likewise, or alone. Where the backup and the store have different customer keys, one is chosen, and the carts of the
// other are merged into its ids. [Backup] makes the file that has all three.
package restore
