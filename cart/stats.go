package cart

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Stats is a snapshot of a Service's gauges and counters. Counters start at zero when the Service is created.
type Stats struct {
	Resident int64 // carts in memory
	Memory   int64 // their estimated size in bytes
	Evicted  int64 // carts evicted

	Unsaved         int           // carts with unsaved changes
	OldestUnsaved   time.Duration // the age of the oldest unsaved change
	UnderReplicated int           // carts with unsaved changes that too few nodes are known to hold
	FlushPause      time.Duration // how long a safe change normally stays unsaved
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

	AckedByPeers    int64   // writes acknowledged by a write quorum
	AckedByDatabase int64   // writes acknowledged by a commit to the store, shared or local
	NotDurable      int64   // writes that failed with [rules.NotDurable]
	Hedges          int64   // writes committed to the database because peers were slow
	Refused         Refused // rejected payloads from peers
	AskedAbroad     int64   // requests to remote regions to hold a cart
	Repeated        int64   // payloads from peers that contained nothing new
}

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	stats := Stats{
		Resident: s.memory.residents.Load(),
		Memory:   s.memory.used.Load(),
		Evicted:  s.counters.evictions.Load(),
		Hedges:   s.counters.hedges.Load(),
		Refused: Refused{
			Malformed:  s.counters.rejected.malformed.Load(),
			TooNew:     s.counters.rejected.tooNew.Load(),
			OverMemory: s.counters.rejected.overMemory.Load(),
			Expired:    s.counters.rejected.expired.Load(),
		},
		Repeated:    s.counters.duplicates.Load(),
		AskedAbroad: s.counters.remoteHolds.Load(),
		Abroad:      s.regions.lags.read(s.clock.Elapsed()),

		AckedByPeers:    s.counters.writes.peers.Load(),
		AckedByDatabase: s.counters.writes.database.Load(),
		NotDurable:      s.counters.writes.notDurable.Load(),
		FlushPause:      s.flusher.currentPause(),
		Commits:         s.counters.commitLatency.read(),
		Retained:        s.retention.read(),
		Recovering:      s.indexer.recovering(),
		Rewinds:         s.indexer.rewinds.Load(),
		MixedStore:      s.sharing.mixed(),
		Incomplete:      s.loader.incomplete.damaged(),
		PendingReviews:  s.customers.Pending(),
		UnderReplicated: s.flusher.underReplicated(),
	}
	unsaved := s.unsaved()
	stats.Unsaved = unsaved.Carts
	if unsaved.Carts > 0 {
		stats.OldestUnsaved = time.Duration(max(0, s.clock.Elapsed()-unsaved.Since))
	}
	if since, cause := s.committer.StalledSince(); cause != nil {
		stats.StalledSince, stats.StalledBy = s.clock.Wall().Add(-time.Duration(s.clock.Elapsed()-since)), cause
	}
	if rejections := s.committer.Rejections(); len(rejections.Carts) > 0 {
		stats.RefusedCarts, stats.RefusedBy = len(rejections.Carts), rejections.Example()
	}
	return stats
}

// unsaved summarizes the carts with unsaved changes.
func (s *Service) unsaved() commit.Backlog {
	if s.mode.defersSaves() {
		return s.flusher.backlog.all()
	}
	return s.committer.Backlog()
}

// countWrite counts the outcome of a client's write.
func (s *Service) countWrite(reached store.Reached, err error) {
	switch {
	case err == nil && reached.Database:
		s.counters.writes.database.Add(1)
	case err == nil:
		s.counters.writes.peers.Add(1)
	case errors.Is(err, &rules.Error{Reason: rules.NotDurable}):
		s.counters.writes.notDurable.Add(1)
	}
}

// counters are the cumulative figures behind [Stats].
type counters struct {
	writes      struct{ peers, database, notDurable atomic.Int64 }            // by outcome
	rejected    struct{ malformed, tooNew, overMemory, expired atomic.Int64 } // payloads from peers, by reason
	duplicates  atomic.Int64                                                  // payloads that contained nothing new
	hedges      atomic.Int64
	remoteHolds atomic.Int64 // requests to remote regions to hold a cart
	evictions   atomic.Int64

	commits       atomic.Int64
	commitLatency latencies
	lastCommit    atomic.Int64 // when the latest successful commit ended, in elapsed nanoseconds
}

func (c *counters) countCommit(start, end int64) {
	c.commits.Add(1)
	c.lastCommit.Store(end)
	c.commitLatency.observe(time.Duration(end - start))
}

// latencyBounds are the upper bounds of the histogram's buckets. Longer latencies count only toward the total.
var latencyBounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second,
}

// Latencies is a snapshot of a latency histogram.
type Latencies struct {
	Count   int64
	Sum     time.Duration
	Classes []LatencyClass // in ascending order
}

// LatencyClass is a cumulative histogram bucket: Count latencies were at most UpTo.
type LatencyClass struct {
	UpTo  time.Duration
	Count int64
}

// latencies is a histogram that is safe for concurrent use.
type latencies struct {
	classes [len(latencyBounds) + 1]atomic.Int64
	sum     atomic.Int64
}

func (l *latencies) observe(d time.Duration) {
	class, _ := slices.BinarySearch(latencyBounds[:], d)
	l.classes[class].Add(1)
	l.sum.Add(int64(d))
}

func (l *latencies) read() Latencies {
	snapshot := Latencies{Sum: time.Duration(l.sum.Load())}
	for i := range l.classes {
		snapshot.Count += l.classes[i].Load()
		if i < len(latencyBounds) {
			snapshot.Classes = append(snapshot.Classes, LatencyClass{latencyBounds[i], snapshot.Count})
		}
	}
	return snapshot
}
