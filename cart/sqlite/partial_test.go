package sqlite

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestBackupRemovesAbandonedFiles(t *testing.T) {
	dir, running, crashed := t.TempDir(), t.TempDir(), t.TempDir()
	closeStore(t, open(t, dir))
	_, err := Backup(background, dir, filepath.Join(running, "first"), Extras{Add: func(partial string) error {
		_, err := Backup(background, dir, filepath.Join(running, "second"), Extras{})
		journal := filepath.Join(crashed, filepath.Base(partial)+"-journal")
		return errors.Join(err, os.CopyFS(crashed, os.DirFS(running)), os.WriteFile(journal, nil, 0o600))
	}})
	if err != nil {
		t.Fatalf("a backup beside a running one: %v", err)
	}
	wantFiles(t, running, "first", "second")

	if _, err := Backup(background, dir, filepath.Join(crashed, "third"), Extras{}); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, crashed, "second", "third")
}

func TestBackupRemovesPartialFilesWithoutALock(t *testing.T) {
	dir, backups := t.TempDir(), t.TempDir()
	closeStore(t, open(t, dir))
	const day = 24 * time.Hour
	for name, age := range map[string]time.Duration{
		".cartd-20260701T030000Z.db.17.part": day,
		".cartd-20260702T030000Z.db.18.part": 0, // an older release may be writing it
		".nightly.19.part":                   day,
		".film.20.part":                      day,
	} {
		file, written := filepath.Join(backups, name), time.Now().Add(-age)
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Chtimes(file, written, written)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Backup(background, dir, filepath.Join(backups, "nightly"), Extras{}); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, backups, ".cartd-20260702T030000Z.db.18.part", ".film.20.part", "nightly")
}

func TestBackupWithoutHardLinks(t *testing.T) {
	dir, to := t.TempDir(), t.TempDir()
	b := newBasket()
	commit(t, open(t, dir), b.add(t, "apples"))
	t.Cleanup(func() { link = os.Link })

	link = func(string, string) error { return fs.ErrPermission }
	if _, err := Backup(background, dir, filepath.Join(to, databaseName), Extras{}); err != nil {
		t.Fatal(err)
	}
	wantFiles(t, to, databaseName)

	// Another program takes the name while the backup runs.
	link = func(_, file string) error {
		return errors.Join(fs.ErrPermission, os.WriteFile(file, []byte("other"), 0o600))
	}
	taken := filepath.Join(to, "taken")
	if _, err := Backup(background, dir, taken, Extras{}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want %v", err, fs.ErrExist)
	}
	if content, _ := os.ReadFile(taken); string(content) != "other" {
		t.Errorf("the other file was overwritten with %d bytes", len(content))
	}
	wantFiles(t, to, databaseName, "taken")
	wantState(t, open(t, to), b)
}
