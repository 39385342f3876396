// Package chaos contains fault-injection tests. A cluster is up to three regions, each with three nodes and a PostgreSQL
// server. Each of them has its own network namespace. Simulated shoppers use the cluster while a nemesis injects one
// fault. The tests check the documented guarantees against the shoppers' responses and the final carts.
//
// # How a run works
//
// Each nemesis gets a fresh cluster: a Linux bridge with four network namespaces per region, one for the database and
// three for the nodes. Packet filter rules between the hosts partition the regions.
//
// The shoppers of [cartd/internal/cartload/checker] run in the root namespace, on the bridge's own address. Like a load
// balancer, they send requests to nodes that report ready. With two regions, each region has half of the shoppers, and
// all of them use the same carts. A shopper stays in its region as long as the region has a ready node. A shopper that
// switched regions during a partition would be asked to retry, because read-your-writes takes priority over
// availability.
//
// After a warm-up, the nemesis injects its fault for the given duration and then removes it. The shoppers stop
// immediately. This is deliberate: no further request makes a node look at a cart, so the nodes must converge by
// themselves. The audit then reads the carts from every node of every region until all agree, and compares them with
// the shoppers' history. Finally, every database must contain every cart.
//
// # What is checked
//
//   - No acknowledged write is lost, no removed line reappears, no write counts twice, no session goes back in time,
//     and no response is one that the API must never give.
//   - All nodes show the same state of every cart within 5 s after the fault ends.
//   - Nodes that are running and not isolated serve 99.9% of their requests. An attempt is ignored if any part of it
//     falls between the time that its node was killed, paused, isolated or stopped and the time that the node was seen
//     ready again. In a rolling restart, all attempts count and all must succeed. With 20% packet loss, the target is
//     99%. There is no target after all nodes have died, because shoppers that saw a lost write are asked to retry.
//   - If all nodes of a single-region cluster die at once, they may lose only writes that peers alone acknowledged in
//     the last 500 ms. With a second region, the window is 1 s. It includes writes that the database acknowledged if the
//     database is lost too, but never writes that the other region acknowledged. Until a shopper drops a context that
//     includes a lost write, "context-unavailable" is the correct response and is not counted.
//   - After a kill, other nodes accept writes within a second, for every cart that a shopper tried to write. Repair
//     brings the restarted node up to date without repeatedly sending every cart.
//   - A node with a wrong clock is excused until it reports ready. The other nodes must keep serving, and no cart may
//     be deleted.
//   - A database failover runs with so many carts that most are not resident. Those carts are unavailable while there
//     is no database, and reading them all is slow, so availability and convergence are reported but not checked.
//   - The fault took effect: packets were dropped, the database failed, or the clock was wrong.
//
// Some clusters have no shared database, and each node has a local store instead. The clock faults need a binary with a
// replacement for time.Now, which is derived from the toolchain's own. The first such build takes minutes.
//
// # Database outages
//
// TestOutage has its own shoppers, those of [cartd/test/internal/harness.Crowd], and nodes that check credentials. Each
// shopper visits once. The carts of returning shoppers are stored first, and then all nodes are restarted, so that every
// visit begins with a cold cart. The first region's database is then killed or suspended. The other copies are either
// two more regions, or a standby that is promoted at the end of the outage.
//
//   - After the first 3 s, 99.9% of adds and logins succeed within one retry, in the affected region and in the others.
//   - Every response is a 503 or shows the expected cart. A 404 fails the test.
//   - Every region has each acknowledged add exactly once, and no erased line. That is checked after the outage, and
//     again after all nodes were killed and restarted.
//   - The affected region's nodes never have more carts in memory than the visits so far explain.
//
// The scenario old-primary adds purchases. It promotes the standby, boots the old primary, replaces all connections and restarts
// a node. The responses and the carts are checked as above. No order can be placed again, the old primary gains no row, and
// every node reports it.
//
// # Long outages
//
// TestLongOutage runs nodes that size themselves for containers of 256 MiB, and kills any whose anonymous memory exceeds
// that. After the database has failed, a [cartd/test/internal/harness.Filler] fills their memory in bulk. Then 600 clients
// create carts and add to short and long ones, until a given number of writes were refused. Some scenarios restart full
// nodes halfway. The clients keep writing while the database returns.
//
//   - Carts fill every affected node's budget, and both creations and edits are refused for that reason.
//   - No node is killed, and every client is served again without an operator's help.
//   - A region with a healthy database acknowledges every write within three attempts. Its clients use the same carts.
//   - Every region has each acknowledged line exactly once, and no line that was refused for lack of memory. That is
//     checked after the outage, and again after all nodes were killed and restarted.
//
// # Recovery
//
// TestRecovery gives each node a CPU limit, by stopping it once it has used its share of 100 ms. The nodes choose their own
// settings for the size of their containers. The test measures their capacity, and then sends half of it as a
// [cartd/test/internal/harness.SteadyLoad], which never slows down. A trigger disturbs the cluster for a while. A crowd is
// cartload, which does not retry. A surge is more of the steady shoppers, who do. It grows until it delays their writes.
//
//   - Before the trigger, 99% of the writes are served. This is the control.
//   - Within a minute after the trigger, a period of 10 s begins in which 95% of the writes are served. That share then holds
//     until the backlog is saved, and for 10 s more. The p90 is only reported.
//   - Every cart has each acknowledged line exactly once.
//
// The guarantee covers an outage that fills the memory only up to a quarter of the capacity. At half of it, the second point is
// only reported.
//
// If the shoppers or a limit waited more than a second for the test's own process, the scenario is skipped after the audit.
//
// # Running the tests
//
//	make chaos                                      all nemeses, for 15 s each
//	make chaos NEMESIS=kill,isolate DURATION=4s     selected nemeses
//	make chaos NEMESIS=kill SEED=17                 the same victim and shoppers as an earlier run
//	make chaos NEMESIS=clock-back CARTD=../old      a build of another source directory
//	make chaos-outage ONLY=standby DURATION=8s      the database outages whose names contain "standby"
//	make chaos-outage ONLY=full REFUSALS=14000      the long outages, with fewer writes
//	make chaos-recovery ONLY=crowd MILLICORES=250   the recovery from a crowd, with another CPU limit
//
// The tests need Linux, root, iproute2, iptables and the PostgreSQL binaries. Some nemeses also need strace. Everything
// that a run creates has the process id in its name and is removed at the end. If a run is killed, the next run cleans
// up after it. A failed test prints the path of a directory with the logs, the shoppers' history and each node's
// status. It also has a heap profile of a node that exceeded its memory limit.
package chaos
