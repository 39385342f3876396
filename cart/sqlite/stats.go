package sqlite

import (
	"os"
	"path/filepath"
	"time"
)

// Stats holds a store's counters and its current backlog, for metrics.
type Stats struct {
	Commits    int64         // commits since Open
	Changes    int64         // changes in these commits
	Snapshots  int64         // rows written
	LastBatch  int           // changes in the last commit
	LastCommit time.Duration // duration of the last commit, including its sync
	LastRound  time.Duration // duration of the last snapshot round

	JournalBatches int   // batches that snapshots do not fully cover
	JournalBytes   int64 // size of these batches
	Pending        int   // carts with changes that are not in their snapshot
	Damaged        int   // carts found damaged and not replaced since
	Newer          int   // carts found to be written by a later release
}

// Stats returns the current statistics.
func (s *Store) Stats() Stats {
	newer := len(s.newer.All())
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.JournalBatches, stats.JournalBytes = s.unsaved.batches, s.unsaved.bytes
	stats.Pending = len(s.pending)
	stats.Damaged = len(s.damaged)
	stats.Newer = newer
	return stats
}

// journalSize counts non-empty batches and their bytes.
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

// Size returns the total size in bytes of the database, its write-ahead log and the journal.
func (s *Store) Size() (bytes int64) {
	dir := s.journal.dir
	database := filepath.Join(dir, databaseName)
	for _, name := range []string{database, database + "-wal", journalName(dir, 0), journalName(dir, 1)} {
		if info, err := os.Stat(name); err == nil { // the file may not exist at the moment
			bytes += info.Size()
		}
	}
	return bytes
}
