// Package sqlite implements [store.Store] in a local directory, with a SQLite database and a write-ahead journal of its
// own.
//
// # Commits
//
// Commit encodes the deltas of a batch, for any number of carts, and appends them to the journal with one write and one
// sync. It then records the resulting states in an in-memory map of pending carts. The changes are durable when Commit
// returns.
//
// Commits do not use SQLite, so they never wait for it. The journal consists of two files that are overwritten in turn.
// Syncing overwritten blocks writes only the batch. Syncing a growing file would wait for the file system's own
// journal, and so for unrelated writes.
//
// # Snapshots
//
// A background goroutine, which Open starts and Close stops, runs a snapshot round every few seconds, or when the
// journal exceeds its limit. A round first rotates the journal to its other file. It then joins each pending cart into
// its row in the carts table, with a compare-and-set on the row's revision. Finally it records in the journal table up
// to which batch the snapshots are complete, which frees the old file. Each transaction is synced, in order. The same
// goroutine checkpoints SQLite's write-ahead log when that exceeds its limit.
//
// Load reads a cart's snapshot on one of a few read-only connections, and joins it with the cart's pending changes.
//
// A change from a peer may be a delta without a full state, and its base may have been lost unacknowledged with its
// author. Such deltas stay pending. They are merged with each other if that does not affect which of them can be
// joined. Loads and snapshots join all applicable deltas, in any order. The rest are carried in the journal table until
// their base is committed or the cart is purged.
//
// Open replays the journal table and then the journal files. It merges each cart's deltas in the same way and leaves
// them pending, until the cart is loaded or its next snapshot is written. Open reads no snapshots, so its cost depends
// on the journal, which is bounded, and not on the number of carts.
//
// # Lists
//
// Each row has an indexed label, which consists of the cart's kind, the time of its last write and a hash of its email
// address. List walks an index and merges in the pending carts. Rows that older releases wrote are indexed and labeled in
// the background after Open. List returns [store.ErrUnlisted] until that has finished.
//
// # Review queues
//
// The reviews table holds the entries of the [store.ReviewQueues]. A round adds them in the transaction that writes the
// cart's snapshot. Until then the journal has the change, so a crash only delays the entry.
//
// # Remnants of deleted carts
//
// SQLite's secure_delete zeroes the row of an erased or purged cart. Older versions remain in the journal and in the
// write-ahead log until Scrub or Close truncates them. secure_delete misses the stale copies that b-tree balancing
// leaves in the unused space of a page. Only [Vacuum] removes them reliably.
//
// # Errors
//
// If the disk is full, a quota is exhausted or the file system is read-only, Commit fails with [store.ErrUnavailable]. The
// next commit overwrites any partial batch. Snapshots and checkpoints that fail in this way are logged and retried.
//
// Any other write error, in a commit or in the background, is fatal to the store. After a failed fsync the kernel may
// have dropped the dirty pages, so a second, successful fsync would prove nothing. Every later Commit returns the first
// error, and the channel of [Store.Failed] is closed. The process should exit, and the next one recovers from the
// journal.
//
// Load returns [store.ErrDamaged] for a damaged snapshot. The cart's deltas stay in the journal while the row is
// damaged, and committing a full state replaces the row. A cart without a snapshot also counts as damaged as long as
// none of its deltas can be joined.
//
// If a batch in the journal is damaged, Open fails and names the batch. Only the last batch may be truncated, because a
// crash can interrupt it before it is acknowledged.
//
// Data that passes its checksum but cannot be decoded is newer: a later release wrote it. The error is then
// [store.ErrNewer]. A newer snapshot is never replaced or purged, and all changes to its cart stay in the journal. A
// newer journal file or batch makes Open fail.
package sqlite
