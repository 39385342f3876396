// Package repair is the job that finds changes of the store which bypassed this node: commits whose deltas never arrived, and
// commits that the store has lost. It sees the carts in memory only through [Carts], by id and version.
//
// [Job.Run] chooses between two kinds of repair, and may switch at any time, because a peer can demand the index:
//
//   - If all nodes write a change log, a log reader finds what the store has gained (tail.go), and compares the carts in
//     memory with the store to find what it has lost (recheck.go).
//   - Otherwise a scanner fills the version index from the store, and keeps comparing the two (scan.go).
//
// The package also trims the change log, and polls the followed carts of a standalone node that shares its store.
package repair
