// Package pgtest provides PostgreSQL servers and schemas for tests.
//
// [New] gives a test its own empty schema on the server in TEST_DATABASE_URL. If that variable is not set, the first call
// starts a temporary server that the whole test binary shares. That server listens on a Unix socket in a temporary
// directory, and uses the binaries on PATH or in /usr/lib/postgresql.
//
// [Start] gives a test a dedicated server, which the test may kill and restart. [StartWith] can also run it in a
// network namespace, or from files that [Init] created. A dedicated server can have a standby, and a PgBouncer in front
// of it. A [Freezer], a [Counter] and a [Firewall] are proxies that stop, count and slow down a client's traffic.
// An [Injector] makes its statements fail.
//
// If the binaries are missing, the default tier skips the test and the other tiers fail it. A test binary that uses New
// must call [Close] after its tests.
package pgtest
