// Package samedb decides whether two nodes use the same database, and whether they may form a region.
//
// A stored identity cannot tell databases apart, because a restore changes it and a clone shares it. In [Compare], each
// node therefore writes a random value, a probe, and then looks for both probes in one snapshot. The databases differ only
// if each node finds its own probe and not the other's. One database cannot give that result, even if it loses its latest
// commits in between: either the earlier probe was lost before anyone looked, or every snapshot with the later one has both.
//
// If only one node finds its own probe without the other's, the result is [OneWay]. One database gives that result only
// around a failover, but a database and its logical subscriber keep giving it.
//
// A [Roster] turns the results into decisions:
//
//   - The first comparison with a process admits it, unless the databases differ or the result is one-way.
//   - A one-way result withholds admission until a later comparison ends. If that is one-way too, the databases differ.
//   - An admission is final, because the two nodes may hold each other's writes. A later difference is only reported.
//   - A refusal lasts until the databases are the same. An outage does not end it.
package samedb
