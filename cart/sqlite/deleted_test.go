//go:build !windows

package sqlite

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"cartd/internal/base/fileutil"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestDeletedFileFailsTheStore(t *testing.T) {
	for _, name := range []string{databaseName, lockName, journalName("", 0), journalName("", 1)} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			var log strings.Builder
			s := openWith(t, dir, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			must(t, os.Remove(filepath.Join(dir, name)))
			synctest.Sleep(checkEvery)

			err := s.Err()
			if err == nil || !strings.Contains(err.Error(), name+" was deleted or replaced") {
				t.Fatalf("after the removal of %s: got %v, want a failure that names it", name, err)
			}
			if strings.Contains(log.String(), "then start the node again") {
				t.Errorf("the log advises a restart without the files: %s", &log)
			}
			wantFailed(t, s, err)
		})
	}
}

// The store is closed before its periodic check, and its path now leads to a copy.
func TestCloseLeavesACopyAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, copied := filepath.Join(t.TempDir(), "data"), t.TempDir()
		s := open(t, dir)
		b := newBasket()
		commit(t, s, b.add(t, "apples"))
		synctest.Wait()

		must(t, os.CopyFS(copied, os.DirFS(dir)), os.RemoveAll(dir), os.Symlink(copied, dir))
		if err := s.Close(); err == nil {
			t.Error("Close reports no error")
		}
		wantState(t, open(t, copied), b)
	})
}

// movedStore returns a store with one cart, whose directory has been renamed to old. A copy has taken its place.
func movedStore(t *testing.T) (s *Store, b *basket, dir, old string) {
	dir, old = filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "old")
	s, b = open(t, dir), newBasket()
	commit(t, s, b.add(t, "apples"))
	synctest.Wait()

	must(t, os.Rename(dir, old), os.CopyFS(dir, os.DirFS(old)))
	return s, b, dir, old
}

func TestCopyInTheDirectorysPlaceFailsTheStore(t *testing.T) {
	for _, hasLockFile := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s, b, dir, old := movedStore(t)
			if !hasLockFile {
				must(t, os.Remove(filepath.Join(dir, lockName)))
			}
			synctest.Sleep(checkEvery)

			if err := s.Err(); !errors.Is(err, fileutil.ErrDeleted) {
				t.Fatalf("got %v, want %v", err, fileutil.ErrDeleted)
			}
			if err := s.Close(); !errors.Is(err, fileutil.ErrDeleted) {
				t.Errorf("Close: got %v, want %v", err, fileutil.ErrDeleted)
			}
			wantState(t, open(t, dir), b)
			wantState(t, open(t, old), b)
		})
	}
}

// Other inode numbers under a held lock are also what a network share can show for the store's own files.
func TestOtherInodesAloneOnlySpareTheJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, b, dir, old := movedStore(t)
		lock, err := lockFile(filepath.Join(dir, lockName))
		must(t, err)
		synctest.Sleep(checkEvery)

		must(t, s.Err(), s.Close(), lock.Close())
		wantState(t, open(t, dir), b)
		wantState(t, open(t, old), b)
	})
}

// A network share can forget a lock.
func TestFreeLockAloneIsFine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir())
		must(t, syscall.Flock(int(s.lock.Fd()), syscall.LOCK_UN))
		synctest.Sleep(checkEvery)
		must(t, s.Err())
	})
}

func TestFilesThatKeepANameAreFine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		path := func(name string) string { return filepath.Join(root, name) }
		must(t, os.Mkdir(path("disk"), 0o700), os.Symlink(path("disk"), path("data")))
		s := open(t, path("data"))
		b := newBasket()

		for what, change := range map[string]func(){
			"a second name": func() { must(t, os.Link(path("data/"+databaseName), path("name")), os.Remove(path("name"))) },
			"a new mode":    func() { must(t, os.Chmod(path("data/"+databaseName), 0o640)) },
			"a backup":      func() { backedUp(t, path("data")) },
			"a scrub":       func() { must(t, s.Scrub(background)) },
			"a copy":        func() { must(t, os.CopyFS(path("copy"), os.DirFS(path("data")))) },
			"a snapshot of hard links": func() {
				must(t, os.Mkdir(path("snapshot"), 0o700))
				for _, name := range []string{databaseName, lockName, journalName("", 0), journalName("", 1)} {
					must(t, os.Link(path("data/"+name), path("snapshot/"+name)))
				}
			},
			"a renamed directory": func() {
				must(t, os.Rename(path("disk"), path("other")), os.Remove(path("data")))
				synctest.Sleep(checkEvery)
				must(t, os.Symlink(path("other"), path("data")))
			},
		} {
			change()
			synctest.Sleep(checkEvery)
			if err := s.Err(); err != nil {
				t.Fatalf("after %s: %v", what, err)
			}
			commit(t, s, b.add(t, what))
		}

		closeStore(t, s)
		wantState(t, open(t, path("data")), b)
	})
}
