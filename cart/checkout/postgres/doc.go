// Package postgres stores the checkout ledger in a PostgreSQL database, which may also hold a region's carts. It
// connects through package internal/base/pg, directly or through a pooler. Each transaction takes one round
// trip, even on a connection that has not run its statements before.
//
// # Synchronous standbys
//
// If a commit's wait for the standby is interrupted, the commit is visible on the primary but would be lost in a
// failover. A read whose result reaches a client therefore also locks a row, which makes the read's own commit wait for
// the standby.
//
// # Outages
//
// A health check runs twice per second. While it fails, every method fails immediately. If the database is empty, the
// tables are created, which gives the ledger a new id.
//
// # Idle cost
//
// While the server stays the same, the health check is one statement. It also reads a [sqlledger.Summary], which lets
// the polls of a [sqlledger.Polled] skip their own statements while nothing is pending.
//
// # Upgrades
//
// A process makes the additions to the schema if its role may, and indexes large tables in the background. Otherwise it works
// without them until [Migrate] has run: a missing table reads as empty and is not written, and no payment attempt can start
// without the tables for them. The health check notices when tables appear or vanish.
//
// # Failover
//
// A promoted standby may be missing the latest sales, and would sell their units again. Each process therefore retains
// sales, cancellations, payment attempts and erasures for Options.Lag. It retains its own immediately. A follower also
// reads those of other processes, including ones from before it started, after each health check. Every process is a
// follower unless [sqlledger.Ledger.SetFollower] relieves it; it then reads only erasures, and after an outage or
// a rollback it stays unavailable until [sqlledger.Ledger.Resume] is called.
//
// Each transaction begins with a guard that fails on any server other than the one last checked. The next health check
// reinserts the missing rows. Other processes need time to do the same, so the first process to see a new timeline
// records it in the ledger, and no process uses the ledger for the next five seconds.
//
// With Options.RetainDir, a process that stops saves what it retains, and its successor reinserts that before it uses the
// ledger.
//
// A sale is still lost if its process and the server both die before a follower has read it. A process that
// reconnects after the five seconds still reinserts its retained rows, and reports anything that was sold twice in the
// meantime. Only a synchronous standby rules out both cases.
package postgres
