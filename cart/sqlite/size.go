package sqlite

import (
	"os"
	"path/filepath"
)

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
