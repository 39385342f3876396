// Package postgres implements [store.Store] on a PostgreSQL database. Package internal/base/pg provides its connections, and
// describes credentials, poolers, durability settings and stalled nodes.
//
// # Commits
//
// Commit joins the changes of each cart with the cart's stored snapshot. It writes the snapshots of the whole batch in
// one statement, which is one transaction and one round trip. The statement is a compare-and-set: it updates a row only
// if the row still has the revision and checksum that the join started from. Two processes therefore never overwrite
// each other's changes, even if the database was rolled back and reuses revisions. Rows that changed concurrently are
// locked, read, joined and written again in a transaction. The other rows are already done.
//
// The store caches the revision and version vector that it last wrote, for a bounded number of carts. If a change
// carries a full state that descends from the cached vector, the row is not read at all. A stale entry costs only a
// round trip: the compare-and-set fails, and the row is read.
//
// A delta without a full state cannot be joined if the snapshot is damaged or does not contain the delta's base. Such a
// delta is stored in the fragments table. Load joins fragments with the snapshot. The first commit that reads the row
// and can join the fragments moves them into the snapshot.
//
// Statements run one at a time, and rows are written in id order.
//
// # Change log
//
// After [Store.EnableLog], the statement that writes snapshots also inserts a row that lists them. These rows are in the
// fragments table, as are the bookmarks, because nodes of 0.11.0 read them there. Their ids start with
// six bytes of 0xff and are not 16 bytes long, and they never expire. Loads and purges therefore ignore them, and find
// all real fragments before them.
//
//	Row         Rest of the id     checksum              delta
//	Bookmark    0x01               xxHash64 of the name  the value
//	Erasures    0x02               time                  cart ids
//	Commit      0x03, epoch, txid  time                  cart ids, each followed by its version
//
// Numbers have 8 big-endian bytes. The time is in Unix microseconds, and decides only when a row is trimmed and how a page
// is ordered. The epoch combines the server's start time with the table's file number, so it changes in a restart, a
// failover and a restore. A note holds the log's header. Package logpos explains the header and the positions.
//
// # Loads
//
// A load runs its own statement if no other load is running. Otherwise up to 64 loads share a statement, which starts
// once one of the [Options.Readers] connections is free and runnable requests have had the chance to join. No timer
// delays a load, and none joins a statement that has started, so a load sees every commit that preceded it.
//
// Loads that share a statement stay independent. The statement runs until the last of them has given up. It leaves out
// large snapshots and all fragments, and the affected loads then read their carts alone. If the server rejects the
// statement, as it does for a corrupt page, all of its loads do so. The statement is traced as part of the first traced
// load, to which the others get a link.
//
// # Lists
//
// Each row has an indexed label, which consists of the cart's kind and the time of its last write. For a bounded number
// of carts, the index has only the hour, so that rewriting them updates no index. List sorts these hourly rows itself.
//
// A second index finds rows whose label is missing or stale because version 0.1.0 wrote them. List merges a few
// such rows into its result, and larger numbers are labeled in the background. The store adds the label columns and
// indexes itself if its role is allowed to. It stores carts with or without them.
//
// # Review queues
//
// An entry of the [store.ReviewQueues] is a row of the fragments table whose id no cart has. The statement that writes a
// snapshot inserts its entries, if the compare-and-set succeeds. A statement without entries is unchanged.
//
// # Schema
//
// New data gets tables of its own, as SQL files that package additions applies. The store makes quick additions at startup,
// and the others in the background. The views in one of those files decode every kind of row in the fragments table.
//
// # Errors
//
// Every failure of the network or the server wraps [store.ErrUnavailable]: a shutdown, a failover, a full disk, a timeout, or
// a missing privilege or key. If the connection broke before the response arrived, the statement may still have been
// executed. If a commit needs several statements or attempts, only some carts may have been written. Retrying is always
// safe, because joins are idempotent: a caller that retries until Commit returns nil gets the same result as without
// the failure. Until then, other stores may load changes that were never acknowledged. These changes are durable, since
// they were read from the database.
//
// If the server accepts an empty upsert but rejects the batch, Commit bisects the batch to find the rejected carts. It
// commits the others and returns a [store.RefusedError].
//
// If a statement times out, Commit asks the server which rows are locked, and rejects these carts in the same way. If
// none are, the server is slow or the whole table is locked. Commit then returns immediately, and the following
// statements are half as large. A cart that times out even on its own is committed after all others from then on.
//
// # Damaged and newer data
//
// Load returns [store.ErrDamaged] for a damaged snapshot or fragment, and leaves it unchanged. Further deltas for a
// damaged snapshot become fragments, and committing a full state replaces it. Damaged carts are rechecked every 30 s,
// because another process may have replaced them.
//
// A snapshot or fragment that passes its checksum but cannot be decoded is newer: a later release wrote it. Load
// returns [store.ErrNewer], and no commit, erasure or purge modifies it. Changes to a cart with a newer snapshot become
// fragments, which the later release joins.
//
// # Outages
//
// A circuit breaker opens when no server can be reached, or when the server has been silent for a second. While it is
// open, every method fails immediately with an error that wraps [store.ErrUnavailable], and writes nothing. A background
// probe, with delays that grow from 100 ms to 2 s, closes it again. An outage is never reported as a missing cart.
//
// With [Options.Lazy], Open succeeds during an outage and returns a store whose breaker is open. The first probe that
// reaches the database performs the setup that Open skipped. If the setup fails, the breaker stays open,
// [Store.Reachable] returns the reason, and the probe keeps trying.
//
// If the tables disappear, the store assumes that an empty database has replaced the old one. It recreates the tables,
// and the nodes save the carts that they hold. The database counts as unreachable until it exists and accepts logins.
// It also counts as unreachable if the tables are missing although the schema version is current.
//
// A database that was emptied in this way, or by TRUNCATE, is distinguished from a new one by its fingerprint; see
// [Landmarks] and [Store.Inspect]. [Store.RuleOut] and [Store.Absent] then fail until [Store.Accept] is called.
//
// # Standbys and read-only servers
//
// If the URL leads only to a standby, the database counts as unreachable, because a standby may have stale data.
//
// A primary that was made read-only still serves reads. Commits fail with [store.ErrUnavailable], and the store tries to get a
// writable connection every 500 ms. If a writable connection becomes read-only, all connections are closed, so that new ones go
// to the server that the URL leads to by then.
//
// With [Options.StandbyLag], the store also watches each host of the URL through a pool of its own. [Store.LoadFromStandby] reads
// a standby that was within that lag when the primary last responded. No other method uses a standby.
package postgres
