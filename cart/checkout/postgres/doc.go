// Package postgres keeps the checkout ledger in a PostgreSQL database, which may be that of a region's carts. It connects as
// package cart/postgres does, also through a pooler. Each transaction is one round trip.
//
// # A synchronous standby
//
// A commit whose wait for the standby was interrupted is visible on the primary, but a failover loses it. So a read whose
// result goes to a client also locks a row, which makes its own commit wait for the standby.
//
// # A database that is away
//
// The database is looked at twice a second. While that fails, so does every method, at once. An empty database gets the
// tables, and with them a new id.
//
// # A database that went back
//
// A standby that is promoted lacks the last sales, and would sell their units again. So each process retains sales, cancellations
// and erasures for Options.Lag: its own at once, and those of others, also from before its start, by reading them after each look.
// Each transaction begins with a guard that fails on any server but the one that was looked at last. The next look
// inserts what is missing. Other processes need time to do the same: the first to see a new timeline notes that in the
// ledger, and none uses it for five seconds from then.
//
// That does not save a sale whose process and server both end before another process has read it. A process that comes later than
// those five seconds still inserts what it has, and reports what was sold twice meanwhile. Only a synchronous standby rules out both.
package postgres
