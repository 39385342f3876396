// Package wire names the protocol versions that features wait for. A feature that the previous release would reject or
// ignore gets a constant here, and stays off until every node supports that version.
package wire

// Base is the version that every node of a cluster supports, because older nodes are refused. A node reports a lower
// version for its cluster only while it joins, while its region awaits its first remote region, or while it knows of a
// region that it cannot replicate with. Work that needs the data of all regions waits for Base.
const Base = 7
