package sqlite

import (
	"errors"
	"fmt"
	"os"
	command "os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"cartd/cart/store"
	"cartd/internal/testutil"
)

// failingFile writes at most limit bytes per call and then fails with err. Truncate always fails.
type failingFile struct {
	file
	limit int
	err   error
}

func (f failingFile) WriteAt(b []byte, at int64) (int, error) {
	n, err := f.file.WriteAt(b[:min(f.limit, len(b))], at)
	return n, errors.Join(&os.PathError{Op: "write", Path: "cartd.journal-1", Err: f.err}, err)
}

func (f failingFile) Truncate(int64) error {
	return &os.PathError{Op: "truncate", Path: "cartd.journal-1", Err: f.err}
}

// TestCommitToUnavailableDisk fails commits with each transient disk error, after partial writes of several lengths.
// Commits must succeed again when the disk recovers, and every acknowledged change must survive a crash.
func TestCommitToUnavailableDisk(t *testing.T) {
	for _, why := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		for _, limit := range []int{0, 1, frameOverhead, frameOverhead + 10} {
			t.Run(fmt.Sprint(why, " after ", limit), func(t *testing.T) {
				dir := t.TempDir()
				s := open(t, dir)
				defer closeStore(t, s)
				b := newBasket()
				commit(t, s, b.add(t, "apples"))
				acknowledged := b.state

				restore := s.replaceJournal(func(f file) file { return failingFile{f, limit, why} })
				waiting := b.add(t, strings.Repeat("pears", 100))
				for range 2 {
					if err := s.Commit(background, []store.Change{waiting}); !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, why) {
						t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
					}
				}
				if err := s.round(); err != nil { // the journal cannot rotate
					t.Fatal(err)
				}
				crashed := t.TempDir()
				copyDatabase(t, crashed, dir)
				wantState(t, open(t, crashed), &basket{id: b.id, state: acknowledged})

				restore()
				commit(t, s, waiting)
				commit(t, s, b.add(t, "plums"))
				wantState(t, s, b)
				crashed = t.TempDir()
				copyDatabase(t, crashed, dir)
				wantState(t, open(t, crashed), b)
			})
		}
	}
}

// TestFailedSyncIsFatal checks that a failed sync is fatal even with an error such as ENOSPC, because the unsynced data
// may be lost.
func TestFailedSyncIsFatal(t *testing.T) {
	for _, why := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		s := open(t, t.TempDir())
		b := newBasket()
		commit(t, s, b.add(t, "apples"))
		restore := s.replaceJournal(func(f file) file { return syncFailure{f, why} })
		err := s.Commit(background, []store.Change{b.add(t, "pears")})
		if !errors.Is(err, why) || errors.Is(err, store.ErrUnavailable) {
			t.Errorf("got %v", err)
		}
		restore()
		wantFailed(t, s, err)
		if got := s.Close(); !errors.Is(got, err) {
			t.Errorf("close: got %v, want %v", got, err)
		}
	}
}

type syncFailure struct {
	file
	err error
}

func (f syncFailure) Sync() error { return f.err }

// ext4 creates and mounts an ext4 file system in a loop file, or skips the test if it cannot.
func ext4(t *testing.T) (dir, device string) {
	t.Helper()
	testutil.SkipUnlessLong(t)
	mke2fs := testutil.Tool(t, "mke2fs")
	image := filepath.Join(t.TempDir(), "image")
	dir = t.TempDir()
	f, err := os.Create(image)
	if err == nil {
		err = errors.Join(f.Truncate(32<<20), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range [][]string{
		{mke2fs, "-q", "-t", "ext4", image},
		{"mount", "-o", "loop,errors=remount-ro", image, dir},
	} {
		if output, err := command.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Skipf("cannot create a file system: %s: %v %s", line[0], err, output)
		}
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	output, err := command.Command("findmnt", "-no", "SOURCE", dir).Output()
	if err != nil {
		t.Skip("cannot find the file system's device: ", err)
	}
	return dir, filepath.Base(strings.TrimSpace(string(output)))
}

// TestReadOnlyFileSystem makes the kernel remount the file system read-only after an error. Commits and snapshots must
// fail with store.ErrUnavailable, and both pending and stored carts must stay readable.
func TestReadOnlyFileSystem(t *testing.T) {
	dir, device := ext4(t)
	data := filepath.Join(dir, "data")
	s := open(t, data)
	old, b := newBasket(), newBasket()
	commit(t, s, old.add(t, "apples"))
	if err := s.round(); err != nil {
		t.Fatal(err)
	}
	commit(t, s, b.add(t, "pears"))
	syscall.Sync() // leaves the shared-memory pages clean, so that the next write to them fails
	if err := os.WriteFile(filepath.Join("/sys/fs/ext4", device, "trigger_fs_error"), []byte("a test"), 0); err != nil {
		t.Skip("cannot inject a file system error: ", err)
	}
	acknowledged := b.state
	for range 2 {
		if err := s.Commit(background, []store.Change{b.add(t, "plums")}); !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, syscall.EROFS) {
			t.Fatalf("got %v, want %v", err, store.ErrUnavailable)
		}
		if err := s.round(); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("snapshots: got %v, want %v", err, store.ErrUnavailable)
		}
		b.state = acknowledged
		wantState(t, s, b)
		wantState(t, s, old)
	}
	if err := s.Err(); err != nil {
		t.Error(err)
	}
	if err := s.Close(); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("close: got %v, want %v", err, store.ErrUnavailable)
	}
	if _, err := Open(background, data, Options{}); !errors.Is(err, store.ErrUnavailable) || !errors.Is(err, syscall.EROFS) {
		t.Errorf("open: got %v, want %v", err, store.ErrUnavailable)
	}
}

// TestStartOnAFullDisk checks that Open fails with store.ErrUnavailable on a full disk after a clean shutdown. After a crash
// it succeeds, because the files that it needs still exist.
func TestStartOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4m"); err != nil {
		t.Skip("cannot mount a tmpfs: ", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	data, foreign := filepath.Join(dir, "data"), filepath.Join(dir, "foreign")
	s := open(t, data)
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	closeStore(t, s)
	fillDisk(t, foreign)
	if _, err := Open(background, data, Options{}); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("got %v, want %v", err, store.ErrUnavailable)
	}
	if err := os.Remove(foreign); err != nil {
		t.Fatal(err)
	}
	s = open(t, data)
	wantState(t, s, b)
	commit(t, s, b.add(t, "pears"))
	crashed := filepath.Join(dir, "crashed")
	if err := os.Mkdir(crashed, 0o700); err != nil {
		t.Fatal(err)
	}
	copyDatabase(t, crashed, data)
	index, err := os.ReadFile(filepath.Join(data, databaseName+"-shm"))
	if err == nil {
		err = os.WriteFile(filepath.Join(crashed, databaseName+"-shm"), index, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	closeStore(t, s)
	fillDisk(t, foreign)
	s = open(t, crashed)
	wantState(t, s, b)
	if err := os.Remove(foreign); err != nil {
		t.Fatal(err)
	}
	commit(t, s, b.add(t, "plums"))
	closeStore(t, s)
}
