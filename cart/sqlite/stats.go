package sqlite

import (
	"time"
)

// Stats is what a store has done and what it has to do, for metrics.
type Stats struct {
	Commits    int64         // since Open
	Changes    int64         // in all commits
	Snapshots  int64         // rows written
	LastBatch  int           // changes in the last commit
	LastCommit time.Duration // duration of the last commit, its sync included
	LastRound  time.Duration // duration of the last round of snapshots

	JournalBatches int   // of which not every cart has a snapshot yet
	JournalBytes   int64 // of these
	Pending        int   // carts whose snapshot is behind
	Damaged        int   // carts that were found damaged and were not replaced since
	Newer          int   // carts that were found to be newer than this program
}

// Stats returns the present numbers.
func (s *Store) Stats() Stats {
	newer := len(s.newer.All())
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.JournalBatches, stats.JournalBytes = s.unsaved.batches, s.unsaved.bytes
	stats.Pending, stats.Damaged, stats.Newer = len(s.pending), len(s.damaged), newer
	return stats
}

// tally is the size of a part of the journal.
type journalSize struct {
	batches int
	bytes   int64
}

func (t *journalSize) add(batch []byte) {
	if len(batch) > len(noChanges) {
		t.batches++
		t.bytes += int64(len(batch))
	}
}
