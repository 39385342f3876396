// Package sim is a deterministic simulation of one to three regions, and consists only of tests. It runs the production
// [cartd/cart.Service] and [cartd/gossip/replication.Core] of many nodes on one thread, with seeded randomness.
// It loses messages, kills and restarts nodes and regions, and checks the design's invariants throughout.
//
// # Phases of a run
//
// The seed determines the whole run. It first draws a plan: the number of regions (one in two thirds of the runs), the
// initial and maximum number of nodes, the number of tolerated failures, the memory budget, clock errors and network
// quality. The run then proceeds in virtual time:
//
//   - The nodes boot, discover each other, and become active once they have caught up.
//   - Sessions send requests for a few carts to any node of any region, with or without Cart-Context. They retry
//     unacknowledged requests at the same or another node. Meanwhile, faults start and end: partitions, connection
//     resets, crashes that lose memory, drains and database outages. Some outages include a rolling restart of all
//     processes.
//   - In a third of the runs, nodes join, up to a total of nine, warm up, and later leave or lose their machine
//     permanently. A cart has three owners, so this moves slots. Some of these runs replace all nodes at once. The local
//     store of a node that has stopped cleanly may be deleted.
//   - In a sixth of the runs, the nodes are in three zones, most writes ask for zones=2, and zones are cut off.
//   - With several regions, regions are also cut off from each other in one or both directions. In a partial partition,
//     two regions still reach a third, and shoppers take new carts across the cut. A region may lose its database and
//     its internal network at once, so that other regions must hold the writes that its bridges accept.
//     All nodes of a region may die at once, and its database may be wiped, provided that no event that clients have
//     seen depends on them.
//   - In a third of the runs with several regions, most writes ask for regions=2 or regions=all.
//   - In a fifth of the runs with a shared database, it has a standby that lags by up to --database-lag, and that the
//     primary may not list. Nodes read from it during outages. It is promoted under load and again after the last
//     write, sometimes after a rolling restart.
//   - In most runs, the shared databases have a change log. Other applications keep transactions open, servers restart,
//     and logs are trimmed before their readers have caught up. In the other runs, no node uses the log, or one
//     region's do not, or a rolling deploy changes that. The audit runs in only a sixth of the runs, because it would hide
//     faults of the pull and the review queues.
//   - In a quarter of the runs, clocks are wrong. One machine's clock steps by up to two months for a few seconds, or
//     is wrong when its process starts. All clocks of a region run hours ahead or weeks behind and are then corrected,
//     or they drift, permanently if there is another region. Some of these runs continue for an hour, until the stores
//     purge.
//   - All faults end. The nodes get one period of the rejoin loop to find each other, and must then agree on placement.
//     Five seconds later, the owners' replicas must be equal. Several regions get extra time for one routine repair
//     or pull, because an author may have died before sending its change, and for one abandoned session, because a new
//     bridge may not have a return route yet. Non-owners must release their data.
//   - Half of the runs with three regions have one more partial partition, and must converge again.
//   - Every node serves a write and a read, the checkers inspect every replica, and all nodes are closed. In a third
//     of the runs in log mode, the last writes go only to a database, so that the other owners must find them in a log.
//
// # What is real and what is modeled
//
// The Services and Cores are production code, driven through their exported interfaces. Each goroutine of a Service
// runs as a coroutine, called an activity. The scheduler resumes a random runnable activity, and advances virtual time
// when there is none. The simulated network carries the frames that the Cores produce.
//
// A request may go to any node. A model of the HTTP forwarder passes it to the owner that
// [cartd/gossip/replication.Core.Forward] selects. Each region's database is a model that joins commits, and that has
// outages, hangs, lost responses and stale reads.
//
// As in PostgreSQL, a transaction gets its id when it begins, and may commit after later ones, or after its client has
// given up. A failover or a restore takes the log, the bookmarks and the review queues back together with the carts,
// and a new server reuses transaction ids. Production code ([cartd/cart/postgres/logpos]) reads and trims the log.
//
// Production code elects the bridges ([cartd/gossip/replication.Term]). Links between regions connect bridges and have
// a one-way latency of 10 to 80 ms. In a third of the runs, all links between two regions share 0.4 to 2 Mbit/s.
//
// Membership, both within and across regions, is a model of memberlist. Processes that cannot reach each other for a
// while forget each other until one of them joins again. Whether a process is joining, active or draining propagates
// with a delay.
//
// # Checkers
//
//   - lost-write: every acknowledged write is in every replica at the end.
//   - resurfaced: no replica has an entry that one of its events has canceled.
//   - quantity: a state's contents match those computed from its events by an independent model (model_test.go).
//   - counted-twice: a retried command counts once.
//   - equal-bytes: states with equal version vectors have equal encodings.
//   - dirty-read: once a response has shown an event, it survives the tolerated failures. A database or enough live
//     processes hold it; these may be non-owners and in any region.
//   - part: every returned state includes the event that created the cart.
//   - unique-dots: no two events have the same dot.
//   - session: a session that sends its context gets monotonic reads and reads its own writes.
//   - stale: a cart's event stream delivers, without polling, every event that any client has seen. It ends soon after
//     its node has lost the cart's slot.
//   - not-found: a fetch that asks only some peers finds a cart if any linked peer has it.
//   - denied: no node returns not found for an acknowledged cart without reading its store, or if its database has the
//     cart. For a request with a token, the same holds if another region has it and can respond in time.
//   - unavailable: in a scripted run, every request succeeds within one retry, and shows all earlier adds.
//   - forward: no request is forwarded twice.
//   - placement: a healed region agrees on the owners of each slot, which are in distinct zones if possible.
//   - convergence: a cart's owners in all regions converge in time, and every database saves the same state.
//   - purged: no store purges a cart that a session has seen, since no run lasts as long as a cart's lifetime.
//   - came-back: commits that a database loses in a rollback or failover are saved again.
//   - regions: a write acknowledged with regions=N, and its causal predecessors, stay held in N regions.
//   - zones: a write acknowledged with zones=2, and its causal predecessors, are held outside its author's zone. So is a
//     default write that prefers another zone, unless it was slow, or its author reaches neither such a zone nor the database.
//   - recovery: a wiped region that can reach the others recovers their stored carts before any of its nodes is active.
//     With a full index, a node waits only for the slots of which it is the first owner, and a read there must find the rest.
//   - unsaved: a process that becomes active during a database outage holds the unsaved changes of its active peers.
//   - stranded: a local store gets no change without its base, which a handover would leave behind.
//   - left-over: a non-owner eventually releases all its data of a cart.
//   - unreadable: soon after a crash, surviving owners serve the acknowledged writes that they hold.
//   - pending: in a scripted run, a cart's pending changes stay bounded while writes fail.
//   - liveness: every request gets a timely response, and every node of a healed region accepts writes.
//
// A node whose clock is wrong by more than a minute may reject writes. Two seconds after the clocks are correct, or
// agree within each region, every node must accept writes again.
//
// Faults stay within the guarantees. No more processes crash than are tolerated, until their changes are held elsewhere
// again or their replacements are active and report having caught up. A region is lost only if enough nodes elsewhere,
// or a surviving database, hold every event that clients have seen. A failover loses no commit from before the last
// crash in its region, or from before a node logged that it dropped its retained writes. A crash may cost a confirmed
// write one of its regions, since a receipt comes from a single process.
//
// Stale reads are the exception: they break the contract of a store. They must never cost a write, but a cart that was
// read that way may stay behind until its node next compares its carts with the database. All other carts must converge in
// the usual time. This exception and the one for a full index each have a counter, and a case in exceptions_test.go.
//
// # Scripted outages
//
// The tests in copies_test.go inject one fault into a healthy system: a partial partition, the loss of one region's
// database, the loss of a primary whose standby lags, or a failover after the source of a pulled cart was destroyed. New and
// returning guests and customers then add and log in. Their carts are in no node's memory, and some have been erased.
// TestZoneIsCutOff writes at the default level in a zone that loses the other zone, and then the database.
// TestZoneReturnsDuringOutage writes with zones=2 before repair has brought the write's predecessors to the other zone.
// TestOutageFillsMemory keeps writing long after unsaved carts have filled the nodes' budgets.
//
// # Customers
//
// TestCustomers uses the same nodes, network and databases. Two customers shop on three devices each, as guests and
// logged in, and one of them may be erased. Months may then pass, during which their carts either expire and are
// purged, or stay alive in a region that is cut off. In other runs, a late write meets its cart's merge only in the
// databases. Finally, one region's database is restored from a backup. After each phase, every node must return each
// acknowledged add exactly once, and nothing that was removed, erased or expired. An erased customer's guest carts must be
// erased too, unless the customer has returned and merged them into the new cart; see exceptions_test.go. Carts share
// shards in this test, so a seed may not replay exactly.
//
// # The feed
//
// TestFeed adds a consumer of the feed to each region of such a run, and a shop that removes its own orders from the carts.
// Logs are trimmed and databases restart meanwhile. The checker "feed" requires that a consumer which has caught up has all
// that was stored before its request, that a pass can outlast the log, and that a restore leaves no newer copy.
//
// # Scaling
//
// TestFramesPerRequest runs regions of 12 and 48 nodes without faults, and compares their frames per request.
//
// # Running the simulation
//
// The default tier runs 4 seeds and the end-to-end tier 200. Package mutation tests the checkers. Environment
// variables select other runs:
//
//	SEEDS=1000           run that many seeds
//	SEED=17              run one seed; with -v, print its whole trace
//	SEED=random          start at a new seed instead of 1
//	REGIONS=2            use at least that many regions; 1 means exactly one
//	NODES=30             use one region that starts with that many nodes
//	FILES=1              use one region in which each node has a local store
//	LOG=none             choose the processes that use the change log: all, none, mixed or switch;
//	                     all also rules out local stores, unless FILES is set
//	FAULT='restart all'  inject that fault often: a name in faults, or resize, large carts, start off, purge,
//	                     fail over, regions=2, silent writes, scale in, long outage, low memory, boot long ago,
//	                     zones=2 or replace all; commas combine them
package sim
