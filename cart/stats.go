package cart

import (
	"errors"
	"time"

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
	z := Stats{
		Resident: s.residents.Load(),
		Memory:   s.memory.Load(),
		Evicted:  s.evictions.Load(),
		Hedges:   s.hedges.Load(),
		Refused: Refused{
			Malformed:  s.refused.malformed.Load(),
			TooNew:     s.refused.tooNew.Load(),
			OverMemory: s.refused.overMemory.Load(),
			Expired:    s.refused.expired.Load(),
		},
		Repeated:    s.repeated.Load(),
		AskedAbroad: s.asked.Load(),
		Abroad:      s.lags.read(s.clock.Elapsed()),

		AckedByPeers:    s.answers.peers.Load(),
		AckedByDatabase: s.answers.database.Load(),
		NotDurable:      s.answers.notDurable.Load(),
		FlushPause:      s.flusher.pauses(),
		Commits:         s.committer.latencies.read(),
		Retained:        s.retention.read(),
		Recovering:      s.recovering(),
		Incomplete:      s.incomplete.damaged(),
		UnderReplicated: s.underReplicated(),
	}
	unsaved := s.unsaved()
	z.Unsaved = unsaved.carts
	if unsaved.carts > 0 {
		z.OldestUnsaved = time.Duration(max(0, s.clock.Elapsed()-unsaved.since))
	}
	if since, why := s.committer.stalledSince(); why != nil {
		z.StalledSince, z.StalledBy = s.clock.Wall().Add(-time.Duration(s.clock.Elapsed()-since)), why
	}
	if refusal := s.committer.refuses(); len(refusal.Carts) > 0 {
		z.RefusedCarts, z.RefusedBy = len(refusal.Carts), refusal.Example()
	}
	return z
}

// unsaved returns what the store lacks.
func (s *Service) unsaved() backlog {
	if s.lazy() {
		return s.backlog.all()
	}
	return s.committer.backlog()
}

// answered counts the answer to a write.
func (s *Service) answered(reached store.Reached, err error) {
	switch {
	case err == nil && reached.Database:
		s.answers.database.Add(1)
	case err == nil:
		s.answers.peers.Add(1)
	case errors.Is(err, &rules.Error{Reason: rules.NotDurable}):
		s.answers.notDurable.Add(1)
	}
}
