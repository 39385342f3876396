// Package sqlledger is a checkout.Ledger in SQL, with the outbox of its webhooks. The packages checkout/sqlite and
// checkout/postgres open one.
//
// A transaction is a list of statements of which none needs the result of another: each carries its own condition. So a
// [Database] can send them all at once, and no lock is held while a message is under way.
//
// They are right under READ COMMITTED and anything stricter. Locks are taken in one order, so completions never deadlock:
// carts, checkouts, turns, sold entries, each sorted. The SQL is what SQLite, PostgreSQL, CockroachDB and YugabyteDB share;
// the last two are untested.
//
// On the way of a sale, rows are looked up by subqueries on a key. PostgreSQL keeps the plan of a join that it made while the
// tables were small, and then reads all of them.
//
// What a ledger has lost comes back by a join that can be repeated: from a backup ([Ledger.Join]), or from what a node
// retains of the latest sales ([Retained]). [Ledger.Audit] notices a loss that needs a backup.
package sqlledger
