package sqlite

import "testing"

// TestSyncsAreReal checks what the fault sweep assumes: SQLite syncs each transaction, and the journal's syncs reach the kernel.
func TestSyncsAreReal(t *testing.T) {
	s := open(t, t.TempDir())

	const full = 2
	var level int
	err := s.betweenRounds(func() error { return s.writer.conn.QueryRowContext(background, "PRAGMA synchronous").Scan(&level) })
	if err != nil || level < full {
		t.Errorf("PRAGMA synchronous = %d, %v; want at least %d", level, err, full)
	}

	closeStore(t, s)
	if err := s.journal.files[0].Sync(); err == nil {
		t.Error("the sync of a closed file succeeded")
	}
}
