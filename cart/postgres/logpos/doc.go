// Package logpos decides what a reader of a change log has seen, and what may be trimmed. It does no I/O.
//
// The log has one row per commit, keyed by epoch and transaction id (txid). An epoch is a period in which txids are not
// reused, such as one run of a server. Epochs have no order.
//
// Transactions do not commit in txid order. For each epoch, a [Position] therefore holds the txid after the rows that it
// has seen, and the lower txids that were still running. These pending txids are looked up again until they have ended.
// A position also holds the last few rows that it has seen. If one of them is gone, the database was rolled back.
//
// The log's [Header] holds a random identity and, for each epoch, the floor below which rows were trimmed. A position
// cannot be continued if it has another identity or does not cover every floor.
package logpos
