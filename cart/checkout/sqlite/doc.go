// Package sqlite stores the checkout ledger of a standalone node in the file ledger.db in its data directory.
//
// Transactions run one at a time on a single connection, and each is synced before it returns. Remnants of erased data
// in the file's free space are zeroed every 15 minutes and when the ledger is closed. [Backup] adds the ledger's tables
// to a backup of the carts.
//
// A ledger of an older release gets the additions to the schema when it is first opened. A backup is read as it is, and
// the tables that it lacks read as empty.
package sqlite
