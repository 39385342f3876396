// Package pg connects to PostgreSQL, for the cart store and the checkout ledger.
//
// A [Source] holds a parsed URL, and configures each new connection. It creates each [Pool], and the connections that change
// the schema. A [DB] is a source with one pool, which runs each transaction in one round trip. Functions such as
// [IsUnreachable] and [IsRejection] classify the errors of them all.
//
// # Choice of a server
//
// A connection goes to a server that accepts writes, among the hosts in the URL or behind one name. If several listed hosts do,
// package primary chooses one. Readers also accept a primary that was made read-only. Only [Source.NewStandbyPool] and
// [Options.ReadOnly] accept a standby, because it may have stale data.
//
// # Credentials
//
// Each new connection reads the password file, the TLS files and [Options.URLFile] again. Only the credentials may
// change. If a file is unusable, names another database or changes the TLS settings, the source logs an error and uses
// the previous credentials. A rejected login or certificate closes no open connection.
//
// # Durability settings
//
// A server with fsync=off can lose acknowledged commits, so it is rejected unless [Options.FsyncElsewhere] is set. Each new
// connection for writing repeats the check, because the server may have been replaced. A setting that changes during the life
// of a connection, which is at most an hour, goes unnoticed.
//
// Commits wait for the disk even if the server has synchronous_commit=off; see [DurableCommit].
//
// # Connection poolers
//
// A pooler such as PgBouncer may run each transaction in a different server session, and share that session with other
// clients. A pool detects a pooler by the made-up process id that it reports. Behind a pooler, it leaves no
// state in the session. Statements are unnamed, and settings such as the timeout are sent in the same message as each
// statement and last for one transaction. Each response also identifies its server, because a pooler can switch servers
// without disconnecting its clients.
//
// # Stalled nodes
//
// A node that freezes or vanishes inside a transaction must not keep its locks. A transaction of several round trips
// therefore sets idle_in_transaction_session_timeout for itself, in the same message as BEGIN. That timeout does not fire
// while the server waits for the rest of a batch, or for the client to read a result. After a statement has timed
// out, a [Reaper] looks for sessions of cartd in these two states, and terminates them. If their node is alive,
// it sees a broken connection, which is safe to retry.
package pg
