package sqlite

import (
	"context"
	"errors"
	"fmt"
)

// Freeze blocks background writes until thaw is called, so that the files change only during commits.
func (s *Store) Freeze() (thaw func()) {
	s.roundMu.Lock()
	return s.roundMu.Unlock
}

// Fill makes the journal and the database behave as on a full disk, until release is called.
func (s *Store) Fill() (release func()) {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	s.limit(1) // SQLite raises the limit to the current size
	restore := s.replaceJournal(func(f file) file { return fullFile{f} })
	return func() {
		s.roundMu.Lock()
		defer s.roundMu.Unlock()
		s.limit(1 << 30)
		restore()
	}
}

func (s *Store) limit(pages int) {
	if _, err := s.writer.conn.ExecContext(context.Background(), fmt.Sprintf("PRAGMA max_page_count = %d", pages)); err != nil {
		panic(err)
	}
}

// replaceJournal wraps the journal's files with by, until restore is called.
func (s *Store) replaceJournal(by func(file) file) (restore func()) {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	before := s.journal.files
	for i, f := range before {
		s.journal.files[i] = by(f)
	}
	return func() {
		s.commitMu.Lock()
		defer s.commitMu.Unlock()
		s.journal.files = before
	}
}

// fullFile simulates a full disk: it writes half of the data and then fails.
type fullFile struct{ file }

func (f fullFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.file.WriteAt(b[:len(b)/2], at)
	return n, errors.Join(errDiskFull, err)
}
