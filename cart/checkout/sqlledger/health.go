package sqlledger

// Health describes a process's access to a ledger in PostgreSQL.
type Health struct {
	NeverReached bool  // no usable server or pooler has responded since the ledger was opened
	Available    bool  // the latest health check passed
	Identified   bool  // that check can tell the server from a copy of it
	DiskErr      error // from a recent write that found the server's disk full
}
