// Package sqlite keeps the checkout ledger of a node that is alone, in the file ledger.db of its data directory.
//
// Transactions take turns on one connection, and each is synced before it returns. What an erasure leaves between the rows
// of the file is zeroed every 15 minutes, and when the ledger is closed. [Backup] puts the tables into the backup of the carts.
package sqlite
