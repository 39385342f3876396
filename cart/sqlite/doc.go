// Package sqlite keeps carts in a directory: in one SQLite file, and in a journal beside it. It implements cart.Store.
//
// # The way of a commit
//
// Commit encodes the deltas of a batch, whatever carts they belong to, appends them to the journal and
// syncs it: one write and one sync, whatever the size of the batch. The states that the batch led to go to
// a map in memory, pending. When Commit returns, everything that it must do has been done.
//
// SQLite has no part in that, and so holds up no commit. The journal has two files of its own, which are
// written over by turns: a sync of what was written before has no more to write than the batch, while one of
// a file that grows waits for the journal of the file system, and so for what anybody else writes.
//
// Snapshots follow behind. One goroutine, started by Open and joined by Close, takes the pending
// carts every few seconds, or when the journal passes a bound, and joins each into its row of the
// table carts, by compare-and-set on the row's revision. Before, it has commits go on in the other file of
// the journal; after, it notes in the table journal up to which batch the snapshots have all, which frees
// the file. Each transaction is synced, in order. The same goroutine checkpoints SQLite's log when it passes
// a bound.
//
// Load joins the snapshot of a cart with what is pending of it, on one of a few read-only
// connections.
//
// A change may come without a state, from a peer that sent its delta alone, and may need events that
// died unacknowledged with their author. Such deltas stay pending, merged where that does not change
// which of them can be joined. Load and snapshots join what can be joined, in whatever order; the rest is
// carried along in the row of the table journal until what it needs is committed, or the cart is purged.
//
// Open reads the journal, first the table, then the files: the deltas of each cart are merged likewise and
// stay pending, to be joined to the snapshot when the cart is loaded or its next snapshot is written. Open
// does not look at the snapshots, so what it costs depends on the journal, which is bounded, and not on how
// many carts there are.
//
// # Lists
//
// A row has the kind of its cart and the time of its last write as a label, under an index. List walks that, and sorts in what
// is pending. Rows that the first release wrote are indexed and labelled after Open, in the background; List returns
// cart.ErrUnlisted until then.
//
// # What stays behind
//
// SQLite's secure_delete zeroes the row of an erased or purged cart. Older versions stay in the journal and in SQLite's log until
// Scrub or Close truncates those. secure_delete misses the stale copies that b-tree balancing leaves in the unused space of a
// page. Only [Vacuum] removes them reliably.
//
// # What goes wrong
//
// Disk full, quota used up, file system read-only: the commit is refused with cart.ErrNoRoom; the next one is written over
// what there is of it. Snapshots and checkpoints that are refused are logged and tried again.
//
// Any other failure to write, of a commit or behind it, ends the store: after a failed fsync the
// kernel may have dropped what it could not write, and a second fsync that succeeds would prove
// nothing. Every later Commit returns the first failure, and the channel that Failed returns is
// closed. The process should exit; the next one goes on with what the journal has.
//
// A damaged snapshot: Load returns cart.ErrDamaged. What the journal holds of that cart is carried
// along in the journal for as long as the row stays damaged, and a whole state of the cart, once
// committed, replaces the row. A cart without a snapshot of whose changes none can be joined is damaged
// too, until one can be.
//
// A damaged batch in the journal: Open refuses and names it. Only the last one may be cut off: by a crash, before
// anybody was told that it is safe.
//
// What passes its checksum and cannot be decoded is newer, and the error is cart.ErrNewer. Such a snapshot is neither replaced nor
// purged: all that is committed of its cart is carried along in the journal. With such a file or batch of the journal Open refuses.
package sqlite
