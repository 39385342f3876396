// Package sqlite stores the checkout ledger of a standalone node in the file ledger.db in its data directory.
//
// This package is frozen: it keeps its exported names, and gets no new API. New code goes into internal packages.
//
// Transactions run one at a time on a single connection, and each is synced before it returns. Remnants of erased data
// in the file's free space are zeroed every 15 minutes and when the ledger is closed. [Backup] adds the ledger's tables
// to a backup of the carts.
//
// A ledger of an older release gets the tables for payment attempts and the indexes for lists when it is first opened.
package sqlite
