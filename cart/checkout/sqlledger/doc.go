// Package sqlledger implements checkout.Ledger and its webhook outbox in SQL. Use package checkout/sqlite or
// checkout/postgres to open one.
//
// No statement of a transaction needs the result of another, because each carries its own condition. A [Database] can
// therefore send them all at once, and no lock is held across a network round trip.
//
// Transactions that write are correct under READ COMMITTED and SERIALIZABLE. Under REPEATABLE READ, a sale would miss a
// reservation that it had waited for. Sales and payment attempts cannot deadlock, because locks are always taken in the
// same order: carts, checkouts, sale numbers (the turns table), sold entries, watches and the counters of holds, each sorted. A
// checkout's attempts, reservations and holds change only under its lock. The SQL is the common subset of SQLite,
// PostgreSQL, CockroachDB and YugabyteDB; the last two are untested.
//
// PostgreSQL plans a statement once per connection, perhaps while the tables are small, unless a statement of its
// transaction contains "LIMIT @name". Statements on the path of a sale therefore look up rows with subqueries on a key
// instead of joins, and offer the planner no other index.
//
// No statement dominates the cost of a sale, and some savings are not worth their price. Each statement checks the checkout's
// state itself, because a single check would abort the transaction on an ordinary retry. A delivered webhook is recorded at
// once, because waiting for the next poll would cause more duplicates after a crash.
//
// Lost data is recovered by an idempotent join, either from a backup ([Ledger.Join]) or from the recent sales that a
// node keeps in memory ([Retained]). [Ledger.Audit] detects a loss that needs a backup.
package sqlledger
