package sqlite

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// backedUp backs up the store in dir and opens the copy.
func backedUp(t *testing.T, dir string) (Saved, *Store) {
	t.Helper()
	copied := t.TempDir()
	saved, err := Backup(background, dir, filepath.Join(copied, databaseName), Extras{})
	if err != nil {
		t.Fatal(err)
	}
	return saved, open(t, copied)
}

// TestBackup checks that a backup of an open or closed store has exactly the committed changes, whether or not they are
// in a snapshot.
func TestBackup(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	snapshot, journal := newBasket(), newBasket()
	commit(t, s, snapshot.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	commit(t, s, snapshot.add(t, "pears"), journal.add(t, "plums"))
	for range 2 {
		file := filepath.Join(t.TempDir(), "backup")
		saved, err := Backup(background, dir, file, Extras{})
		info, e := os.Stat(file)
		if err != nil || e != nil {
			t.Fatal(err, e)
		}
		if saved.Carts != 2 || saved.Bytes != info.Size() || len(saved.Damaged) > 0 {
			t.Errorf("got %+v, want 2 undamaged carts and the file's size, %d bytes", saved, info.Size())
		}
		if info.Mode() != 0o600 {
			t.Errorf("backup mode = %v, want 0600", info.Mode())
		}
		wantFiles(t, filepath.Dir(file), "backup")
		_, copied := backedUp(t, dir)
		wantState(t, copied, snapshot)
		wantState(t, copied, journal)
		closeStore(t, s)
	}
}

// wantFiles checks the names of the files in dir.
func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if !slices.Equal(names, want) {
		t.Errorf("got files %v, want %v", names, want)
	}
}

// TestBackupUnderWrites takes backups during commits, snapshot rounds and checkpoints. Each backup must have all
// changes that were committed before it began, without gaps.
func TestBackupUnderWrites(t *testing.T) {
	dir := t.TempDir()
	s := openWith(t, dir, Options{SnapshotEvery: 20 * time.Millisecond, JournalBytes: 4 << 10, LogBytes: 64 << 10})
	baskets := []*basket{newBasket(), newBasket(), newBasket()}
	before := make([]*crdt.State, len(baskets))
	for n := range 5 {
		for i, b := range baskets {
			commit(t, s, b.add(t, "apples"))
			before[i] = b.state
		}
		stop, done := make(chan struct{}), make(chan error, 1)
		go func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					done <- nil
					return
				default:
				}
				if err := s.Commit(background, []store.Change{baskets[i%len(baskets)].add(t, "pears")}); err != nil {
					done <- err
					return
				}
			}
		}()
		_, copied := backedUp(t, dir)
		close(stop)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for i, b := range baskets {
			got, err := copied.Load(background, b.id)
			if err != nil || !got.VV.Descends(before[i].VV) || !b.state.VV.Descends(got.VV) {
				t.Errorf("backup %d: got %v, want at least %v; error: %v", n, got, before[i].VV, err)
			}
		}
	}
	closeStore(t, s)
}

// TestBackupsThatFail checks that a backup with an unusable source or destination fails and leaves no file behind.
func TestBackupsThatFail(t *testing.T) {
	dir, to := t.TempDir(), t.TempDir()
	s := open(t, dir)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	closeStore(t, s)
	taken := filepath.Join(to, "taken")
	if err := os.WriteFile(taken, []byte("of somebody"), 0o644); err != nil {
		t.Fatal(err)
	}
	done, cancel := context.WithCancel(background)
	cancel()
	for name, test := range map[string]struct {
		ctx       context.Context
		dir, file string
		want      error
	}{
		"no store":     {background, to, filepath.Join(to, "new"), fs.ErrNotExist},
		"no directory": {background, dir, filepath.Join(to, "none", "new"), fs.ErrNotExist},
		"file exists":  {background, dir, taken, fs.ErrExist},
		"cancelled":    {done, dir, filepath.Join(to, "new"), context.Canceled},
	} {
		if _, err := Backup(test.ctx, test.dir, test.file, Extras{}); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
	}
	damageSnapshot(t, dir, b.id)
	saved, copied := backedUp(t, dir)
	if !slices.Equal(saved.Damaged, []rules.ID{b.id}) {
		t.Errorf("%+v", saved)
	}
	wantDamaged(t, copied, b)
	execute(t, dir, "INSERT INTO journal (seq, batch, checksum) VALUES (99, x'00', 0)")
	if _, err := Backup(background, dir, filepath.Join(to, "new"), Extras{}); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("with a damaged journal: %v", err)
	}
	wantFiles(t, to, "taken")
	if got, err := os.ReadFile(taken); !bytes.Equal(got, []byte("of somebody")) {
		t.Errorf("the existing file was changed to %q, %v", got, err)
	}
}

// TestLongReaderBlocksNothing checks that a long read transaction, like a backup's, blocks neither snapshots nor Close.
func TestLongReaderBlocksNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openWith(t, dir, Options{SnapshotEvery: 24 * time.Hour, LogBytes: pageSize})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	reader, err := connect(dir, readOnly, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	tx, err := reader.Begin()
	if err != nil {
		t.Fatal(err)
	}
	var n int
	if err := tx.QueryRow("SELECT count(*) FROM carts").Scan(&n); err != nil || n != 1 {
		t.Fatal(n, err)
	}
	for range 20 {
		commit(t, s, b.add(t, "pears"))
		if err := s.round(); err != nil {
			t.Fatal(err)
		}
		if err := s.boundLog(); err != nil {
			t.Fatal(err)
		}
	}
	closeStore(t, s)
	if err := tx.Rollback(); err != nil {
		t.Fatal(err)
	}
	wantState(t, open(t, dir), b)
}

// TestReadingAJournalInUse checks that the journal is read consistently while it is being written or rotated.
func TestReadingAJournalInUse(t *testing.T) {
	for name, meanwhile := range map[string]func(t *testing.T, s *Store, b *basket, read []byte){
		"one rotation": func(t *testing.T, s *Store, b *basket, _ []byte) {
			commit(t, s, b.add(t, "pears"))
			if _, _, err := s.rotateJournal(); err != nil {
				t.Fatal(err)
			}
			commit(t, s, b.add(t, "plums"))
		},
		"two rotations": func(t *testing.T, s *Store, b *basket, _ []byte) {
			for range 2 {
				commit(t, s, b.add(t, "pears"))
				if err := s.round(); err != nil {
					t.Fatal(err)
				}
			}
			commit(t, s, b.add(t, "plums"))
		},
		"a batch is read while it is written": func(_ *testing.T, _ *Store, _ *basket, read []byte) {
			read[headerSize+frameOverhead] ^= 1
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openWith(t, dir, Options{SnapshotEvery: 24 * time.Hour})
			b := newBasket()
			commit(t, s, b.add(t, "apples"))
			commit(t, s, b.add(t, "apples"))
			first := true
			contents, err := readFiles(dir, func(name string) ([]byte, error) {
				read, err := os.ReadFile(name)
				if first {
					first = false
					meanwhile(t, s, b, read)
				}
				return read, err
			})
			if err != nil {
				t.Fatal(err)
			}
			var covered int64
			if err := s.readers.QueryRow("SELECT coalesce(max(seq), 0) FROM journal").Scan(&covered); err != nil {
				t.Fatal(err)
			}
			batches, err := uncovered(contents, covered)
			if err != nil || covered+int64(len(batches)) != s.journal.last {
				t.Errorf("got %d batches after %d, want them to end at %d; error: %v", len(batches), covered, s.journal.last, err)
			}
		})
	}
}
