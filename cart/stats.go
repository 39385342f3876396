package cart

import (
	"sync/atomic"
	"time"

	"cartd/cart/internal/latency"
	"cartd/cart/internal/resident"
	"cartd/cart/internal/source"
	"cartd/cart/store"
)

// Stats is a snapshot of a Service's gauges and counters. Counters start at zero when the Service is created.
type Stats struct {
	Resident int64 // carts in memory
	Memory   int64 // their estimated size in bytes
	Evicted  int64 // carts evicted

	MemoryFull bool // carts that cannot be evicted exceed the budget, so none is loaded or created

	Unsaved         int           // carts with unsaved changes
	OldestUnsaved   time.Duration // the age of the oldest unsaved change
	UnderReplicated int           // carts with unsaved changes that too few nodes are known to hold
	FlushPause      time.Duration // the current interval between rounds of saves
	StalledSince    time.Time     // when commits began to fail; zero while they succeed
	StalledBy       error         // the cause
	RefusedCarts    int           // quarantined carts, which the store rejects while it accepts others
	RefusedBy       error         // the cause for one of them
	Recovering      bool          // the store may have been rolled back, and the lost changes are not all saved again yet
	Rewinds         int64         // how often a node that uses the change log has found that the store may have lost commits
	MixedStore      bool          // a standalone node and a region both use this node's store
	Incomplete      int           // stored carts whose first changes are missing on every node
	PendingReviews  int           // queued reviews of merged and customer carts that this node has tried and must repeat
	Commits         Latencies     // the durations of successful commits

	Retained Retained
	Abroad   map[string]Lag // the replication lag from each remote region
	Searches Searches

	AckedByPeers    int64   // writes acknowledged by a write quorum
	AckedByDatabase int64   // writes acknowledged by a commit to the store, shared or local
	NotDurable      int64   // writes that failed with [rules.NotDurable]
	Hedges          int64   // writes committed to the database because peers were slow
	Refused         Refused // rejected payloads from peers
	AskedAbroad     int64   // requests to remote regions to hold a cart
	Repeated        int64   // payloads from peers that contained nothing new
}

// The parts of [Stats].
type (
	// Latencies is a snapshot of a latency histogram.
	Latencies = latency.Latencies
	// LatencyClass is a cumulative histogram bucket: Count latencies were at most UpTo.
	LatencyClass = latency.Class
	// Lag is the replication lag from one remote region.
	Lag = latency.Lag
	// Retained describes the saved changes that a node keeps in case the database fails over.
	Retained = resident.Retained
	// Searches counts the searches for a cart in other regions.
	Searches = resident.Searches
	// Refused counts the payloads from peers that this node rejected, by reason.
	Refused = source.Refused
)

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	table := s.table.Stats()
	unsaved := s.table.Backlog()
	stats := Stats{
		Resident: table.Resident,
		Memory:   table.Memory,
		Evicted:  table.Evicted,

		MemoryFull: table.MemoryFull,

		Unsaved:         unsaved.Carts,
		UnderReplicated: table.UnderReplicated,
		FlushPause:      table.FlushPause,
		Recovering:      s.env.Rollbacks.Recovering(),
		Rewinds:         s.env.Rollbacks.Rewinds(),
		MixedStore:      s.storeIsMixed(),
		Incomplete:      table.Incomplete,
		PendingReviews:  s.customers.Pending(),
		Commits:         table.Commits,

		Retained: table.Retained,
		Abroad:   table.Abroad,
		Searches: table.Searches,

		AckedByPeers:    s.writes.peers.Load(),
		AckedByDatabase: s.writes.database.Load(),
		NotDurable:      s.writes.notDurable.Load(),
		Hedges:          table.Hedges,
		Refused:         s.env.Peers.Refused(),
		AskedAbroad:     table.AskedAbroad,
		Repeated:        table.Repeated,
	}
	clock := s.env.Clock
	if unsaved.Carts > 0 {
		stats.OldestUnsaved = time.Duration(max(0, clock.Elapsed()-unsaved.Since))
	}
	if since, cause := s.committer.StalledSince(); cause != nil {
		stats.StalledSince = clock.Wall().Add(-time.Duration(clock.Elapsed() - since))
		stats.StalledBy = cause
	}
	if rejections := s.committer.Rejections(); len(rejections.Carts) > 0 {
		stats.RefusedCarts, stats.RefusedBy = len(rejections.Carts), rejections.Example()
	}
	return stats
}

// writeCounts counts clients' writes by outcome.
type writeCounts struct{ peers, database, notDurable atomic.Int64 }

// countWrite counts the outcome of a client's write.
func (s *Service) countWrite(reached store.Reached, err error) {
	switch {
	case err == nil && reached.Database:
		s.writes.database.Add(1)
	case err == nil:
		s.writes.peers.Add(1)
	case isNotDurable(err):
		s.writes.notDurable.Add(1)
	}
}
