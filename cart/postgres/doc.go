// Package postgres keeps carts in a PostgreSQL database. It implements cart.Store.
//
// # The way of a commit
//
// Commit joins the changes of each cart, joins that with what the database has of the cart, and
// writes the snapshots of all carts of the batch in one statement, which is one transaction and one
// round trip. The statement compares and sets: a row is written only where it has the revision
// and the checksum that the join began from, so two processes that write one cart never overwrite each
// other, not even where the database was taken back to an earlier state and counts revisions anew. Carts
// whose row was changed meanwhile are locked, loaded, joined and written again, in a transaction; the
// others are done.
//
// What was last written of a cart by this process is remembered, its revision and its version
// vector, for a bounded number of carts. Where a change comes with a whole state that descends from
// there, the row need not be read at all. A memory that is wrong costs a round trip and nothing
// else: revision or checksum differ, and the row is loaded.
//
// A delta that cannot be joined, because its author did not hold the whole cart and the snapshot is
// damaged or lacks what the delta needs, goes to the table fragments. Load joins fragments with the
// snapshot, and the first commit that reads the cart's row and can join them moves them there.
//
// The statements run one by one, and rows are written in the order of their ids. They stay within
// the SQL that CockroachDB and YugabyteDB share with PostgreSQL. Both are untested.
//
// # Lists
//
// A row has the kind of its cart and the time of its last write as a label, under an index. For a bounded number of carts
// that has only the hour, so that writing them again touches no index; a page sorts those of its hours. A second index has the
// rows whose label is missing or out of date, because the first release wrote them. List sorts in a few of these; more are
// labelled in the background. A store adds columns and indexes itself where its role may, and keeps carts without them.
//
// # What goes wrong
//
// The network, a server that stops, fails over or has no room, a timeout, a right or a key that is missing: whatever it is,
// the error wraps cart.ErrNoRoom. Where the connection broke before the answer came, the statement may have been
// carried out all the same, and with more than one statement or several attempts some carts may be
// written and others not. The promise of cart.ErrNoRoom, that the changes may be committed again,
// holds: a commit joins, and what is joined twice is there once. Whoever commits again
// until Commit returns nil has what he would have had without the failure. Until then others may
// load what nobody was told is durable; it is durable where they see it, since they read it from
// the database.
//
// Where the server takes the statement without carts and refuses it with them, Commit finds out by halves which carts it
// refuses, commits the others, and returns a cart.RefusedError.
//
// A statement that takes too long: where somebody keeps rows locked the server tells which, and these carts are refused in the
// same way. Else the server is slow, or all of the table is locked: Commit returns at once, and the next statements have
// half as much. A cart that is late though it comes alone is committed after all others from then on.
//
// A damaged row: Load returns cart.ErrDamaged and the row stays as it is. Deltas of the cart become
// fragments; a whole state of the cart, once committed, replaces the row. A damaged fragment
// makes Load return cart.ErrDamaged too. Damaged carts are looked at again every 30 s, since another
// process may have replaced them.
//
// A row or fragment that passes its checksum and cannot be decoded is newer: Load returns cart.ErrNewer, and no commit, erasure
// or purge touches it. What is committed of a cart with such a row becomes fragments, which the later release joins.
//
// A database that is away: nobody waits for timeouts to find out again. What fails because no server
// is there, or because nothing is heard of one for a second, opens a breaker: until a probe in the
// background, after pauses that grow from 100 ms to 2 s, reaches the database again, every method
// returns at once with an error that wraps cart.ErrNoRoom, and nothing was written. A cart is never
// taken for missing because the database is.
//
// A database that is away when the process starts: with Options.Lazy Open returns a store whose
// breaker is open. Its first probe that reaches the database also does what Open would have done. What
// Open would have refused then ends the store: Failed is closed, and Err tells why.
//
// A database without tables, where there were some, is an empty one that took the place of the one before: as after
// an outage, its tables are made anew. Then it gets what the nodes hold.
// Until it is there and lets them in, it is away. Tables that are missing where the schema is up to date end the store.
//
// A database that was emptied, in that way or by TRUNCATE, is told from a new one by its [Landmarks]: see [Store.Inspect].
// [Store.RuleOut] rules out no cart then, until [Store.Accept].
//
// A server that takes no writes, since it is a standby after a failover or was made read-only: connections are made to
// the first server that takes them, of several in the URL or behind one name. Where there is only a standby the
// database is away, for what it has may be old. One that was made read-only is read on, and commits find no room; it is asked
// for a connection that can write every 500 ms. Who is refused a write on one that could gives up all connections, so that
// the next are made to where the URL leads by then.
//
// A server that runs with fsync=off may lose what it said is committed: Open refuses it, unless
// Options.FsyncElsewhere says that its storage does not. So does
// each new connection for commits, since another server may have taken the place of the one that Open
// saw; these commits are tried again as if there were no room. What a server changes while a connection
// to it lasts, an hour at most, goes unnoticed. With synchronous_commit=off it loses the last moments:
// Open warns.
//
// # Behind a connection pooler
//
// A pooler such as PgBouncer may give each transaction another session of the server, and that session to others
// next. It is known by the process id that it makes up for its clients. Behind one nothing is left in a session: statements
// have no names, and what they run under, the timeout first of all, is set with them, for their transaction, in one message.
// Each answer tells what server it comes from, since the pooler may go to another one while its clients stay.
package postgres
