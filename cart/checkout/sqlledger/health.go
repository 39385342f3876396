package sqlledger

import "hash/crc32"

// Health describes a process's access to a ledger in PostgreSQL.
type Health struct {
	NeverReached bool  // no usable server or pooler has responded since the ledger was opened
	Available    bool  // the latest health check passed
	Identified   bool  // that check can tell the server from a copy of it
	DiskErr      error // from a recent write that found the server's disk full
}

// HealthCheck identifies a health check of a shared database.
type HealthCheck struct {
	Server uint32 // changes when the server is restarted or replaced
	At     int64  // when the check began, in Unix microseconds of the server's clock
}

// HashServer returns the [HealthCheck.Server] of a ledger on a server with the given incarnation; see package primary.
func HashServer(ledgerID, incarnation string) uint32 {
	return crc32.ChecksumIEEE([]byte(ledgerID + incarnation))
}

// Covers reports whether c began on the same server as other, and no earlier. No check covers the zero one.
func (c HealthCheck) Covers(other HealthCheck) bool {
	return other != HealthCheck{} && c.Server == other.Server && c.At >= other.At
}
