// Package restore joins the carts of a backup into a store.
//
// [Run] reads each cart of the source, joins it with what the [Target] has, and commits in batches what that lacks. So nothing
// is overwritten, and a restore can be repeated. It opens the two stores itself, never changes the source, and talks to no node.
package restore
