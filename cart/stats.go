package cart

import (
	"errors"
	"sync/atomic"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Stats is a reading of a Service.
type Stats struct {
	Resident int64 // carts
	Memory   int64 // estimate of what they take, in bytes
	Evicted  int64 // carts, since the start

	Unsaved         int           // carts of which the store lacks something
	OldestUnsaved   time.Duration // since the first of that
	UnderReplicated int           // carts with writes that too few nodes are known to hold, and not the store
	FlushPause      time.Duration // for which a write is left to the nodes alone, when all goes well
	StalledSince    time.Time     // when the store began to take nothing; zero while it does
	StalledBy       error         // why
	RefusedCarts    int           // of which the store refuses something, though it takes the rest
	RefusedBy       error         // why, of one of them
	Recovering      bool          // the store may have gone back in time, and has not been given all that it lacks
	Incomplete      int           // stored carts that lack their beginning, which no other node has either
	Commits         Latencies     // that succeeded, since the start

	Retained Retained
	Abroad   map[string]Lag // by region

	AckedByPeers    int64   // writes that were acknowledged because enough nodes held them, since the start
	AckedByDatabase int64   // because the store, which may be a file, had them
	NotDurable      int64   // writes that were refused with NotDurable, since the start
	Hedges          int64   // writes that went to the database because nodes were late, since the start
	Refused         Refused // payloads of peers, since the start
	AskedAbroad     int64   // times that other regions were asked to hold a cart, since the start
	Repeated        int64   // payloads of peers that told nothing new, since the start
}

// Stats reads the service.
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
		Incomplete:      s.loader.incomplete.damaged(),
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

// unsaved returns what the store lacks.
func (s *Service) unsaved() commit.Backlog {
	if s.mode.defersSaves() {
		return s.flusher.backlog.all()
	}
	return s.committer.Backlog()
}

// answered counts the answer to a write.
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
