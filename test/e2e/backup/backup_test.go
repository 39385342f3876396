//go:build e2e

package backup

import (
	"bytes"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// mustBackUp backs up a data directory to a new file.
func mustBackUp(t *testing.T, dir string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "cartd.backup")
	if code, stdout, stderr := harness.Cartd(t, "backup", "--data-dir", dir, file); code != 0 || !strings.HasPrefix(stdout, file+": ") {
		t.Fatalf("backup: exit code %d, %s%s", code, stdout, stderr)
	}
	return file
}

const addTee = `{"sku":"TEE-RED","quantity":1}`

// TestBackupUnderLoad checks that a backup taken during writes contains every write acknowledged before it began.
// Restoring a final backup must reproduce the node's responses byte for byte.
func TestBackupUnderLoad(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	const clients = 4
	var paths []string
	for range 5 * clients {
		paths = append(paths, p.Create(1))
	}
	for range 3 {
		var wg sync.WaitGroup
		stop := make(chan struct{})
		for i := range clients {
			wg.Go(func() {
				for n := 0; ; n++ {
					select {
					case <-stop:
						return
					default:
					}
					if a, err := p.Call("POST", paths[(i+n*clients)%len(paths)]+"/line-items", addTee); err != nil || a.Status >= 300 {
						t.Errorf("add failed: %d %s %v", a.Status, a.Body, err)
						return
					}
				}
			})
		}
		before := make([]int64, len(paths))
		for i, path := range paths {
			before[i] = p.MustDo("GET", path, "").Cart.TotalQuantity
		}
		file := mustBackUp(t, dir)
		close(stop)
		wg.Wait()
		into := t.TempDir()
		harness.MustRestore(t, harness.RestoreCounts{Changed: len(paths)}, "--data-dir", into, file)
		restored := harness.Start(t, into)
		for i, path := range paths {
			got, now := restored.MustDo("GET", path, "").Cart.TotalQuantity, p.MustDo("GET", path, "").Cart.TotalQuantity
			if got < before[i] || got > now {
				t.Errorf("restored %d units, want between %d (before the backup) and %d (after it)", got, before[i], now)
			}
		}
		restored.Kill()
	}
	want := p.Shown(paths)
	file := mustBackUp(t, dir)
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
	into := t.TempDir()
	harness.MustRestore(t, harness.RestoreCounts{Changed: len(paths)}, "--data-dir", into, file)
	harness.Start(t, into).WantShown(want)
	harness.MustRestore(t, harness.RestoreCounts{Unchanged: len(paths)}, "--data-dir", dir, mustBackUp(t, dir)) // backs up a stopped node
}

// TestRestore checks that restoring an older backup joins it with the store: newer writes survive, and removals and
// erasures stay in effect. Restoring into an empty store recreates the old carts, and repeating that changes nothing. A
// damaged cart is reported and skipped.
func TestRestore(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	kept, removed, erased := p.Create(1), p.Create(2), p.Create(3)
	old := []string{kept, removed, erased}
	then := p.Shown(old)
	file := mustBackUp(t, dir)
	p.MustDo("POST", kept+"/line-items", addTee)
	p.RemoveLines(removed)
	p.MustDo("DELETE", erased, "")
	newCart := p.Create(4)
	now := p.Shown(append(old, newCart))
	if now[erased] != "404" {
		t.Fatalf("erased cart: got %s, want 404", now[erased])
	}

	if code, _, stderr := harness.Cartd(t, "restore", "--data-dir", dir, file); code != 1 || !strings.Contains(stderr, "a node is running") {
		t.Errorf("restore into a store in use: exit code %d, %s", code, stderr)
	}
	newer := mustBackUp(t, dir)
	p.Terminate()
	harness.MustRestore(t, harness.RestoreCounts{Unchanged: 3, Erased: 1}, "--data-dir", dir, file)
	p = harness.Start(t, dir)
	p.WantShown(now)
	p.Terminate()

	into := t.TempDir()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 3}, "--data-dir", into, file)
	harness.MustRestore(t, harness.RestoreCounts{Unchanged: 3}, "--data-dir", into, file)
	p = harness.Start(t, into)
	p.WantShown(then)
	p.Terminate()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 4, Erased: 1}, "--data-dir", into, newer)
	p = harness.Start(t, into)
	p.WantShown(now)
	p.Terminate()

	damage(t, file, harness.RestoreCounts{Changed: 3}, kept)
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	into = t.TempDir()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 2, Damaged: 1}, "--data-dir", into, file)
	p = harness.Start(t, into)
	if got := p.Shown([]string{kept})[kept]; got != "404" {
		t.Errorf("cart that is damaged in the backup: got %s, want 404", got)
	}
	p.WantShown(map[string]string{removed: then[removed], erased: then[erased]})
	if after, err := os.ReadFile(file); err != nil || !bytes.Equal(before, after) {
		t.Errorf("restore modified the backup (read error: %v)", err)
	}
}

// damage corrupts the checksums of the given carts in file, which is a store or a backup. counts is the expected result
// of restoring file. The file is first rewritten by a restore, because the carts might otherwise be only in the
// journal.
func damage(t *testing.T, file string, counts harness.RestoreCounts, paths ...string) {
	t.Helper()
	// After a restore, every cart has a snapshot row.
	dir := t.TempDir()
	harness.MustRestore(t, counts, "--data-dir", dir, file)
	if err := os.Rename(filepath.Join(dir, "cartd.db"), file); err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, path := range paths {
		id, err := rules.ParseID(filepath.Base(path))
		if err == nil {
			_, err = db.Exec("UPDATE carts SET checksum = checksum + 1 WHERE id = ?", id[:])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestoreOfADamagedCart checks that a restore replaces a damaged cart in the store with the backup's copy.
func TestRestoreOfADamagedCart(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	paths := []string{p.Create(1), p.Create(2), p.Create(3)}
	erased := p.Create(4)
	want := p.Shown(paths)
	want[erased] = "404"
	file := mustBackUp(t, dir)
	p.MustDo("DELETE", erased, "")
	p.Terminate()
	damaged := filepath.Join(dir, "cartd.db")
	damage(t, damaged, harness.RestoreCounts{Changed: 4, Erased: 1}, paths[0], erased)
	if code, stdout, stderr := harness.Cartd(t, "backup", "--data-dir", dir, filepath.Join(t.TempDir(), "b")); code != 0 || !strings.Contains(stderr, filepath.Base(paths[0])) {
		t.Errorf("backup of a store with a damaged cart: exit code %d, %s%s", code, stdout, stderr)
	}
	harness.MustRestore(t, harness.RestoreCounts{Changed: 2, Unchanged: 2, Erased: 1}, "--data-dir", dir, file)
	harness.Start(t, dir).WantShown(want)
}

// TestRestoreIntoPostgres moves carts from SQLite to PostgreSQL and back.
func TestRestoreIntoPostgres(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir, url := t.TempDir(), pgtest.New(t)
	p := harness.Start(t, dir)
	paths := []string{p.Create(1), p.Create(2), p.Create(3)}
	p.RemoveLines(paths[1])
	p.MustDo("DELETE", paths[2], "")
	want := p.Shown(paths)
	p.Terminate()
	file := mustBackUp(t, dir)
	harness.MustRestore(t, harness.RestoreCounts{Changed: 3, Erased: 1}, "--database-url", url, file)
	harness.MustRestore(t, harness.RestoreCounts{Unchanged: 3, Erased: 1}, "--database-url", url, file)
	harness.StartOn(t, "--database-url", url).WantShown(want)
	back := t.TempDir()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 3, Erased: 1}, "--data-dir", back, url)
	harness.Start(t, back).WantShown(want)
}

// TestRestoreOfADump loads a pg_dump into a second database, and joins that into the live database while a node runs.
// Newer writes must survive, and a cart that the live database lost must return.
func TestRestoreOfADump(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	server := pgtest.Start(t)
	p := harness.StartOn(t, "--database-url", server.URL)
	kept, removed, erased, lost := p.Create(1), p.Create(2), p.Create(3), p.Create(4)
	then := p.Shown([]string{kept, removed, erased, lost})
	server.Run(t, "pg_dump", "-h", server.Dir(), "-U", "cartd", "--format=custom", "--file=cartd.dump", "postgres")
	p.MustDo("POST", kept+"/line-items", addTee)
	p.RemoveLines(removed)
	p.MustDo("DELETE", erased, "")
	now := p.Shown([]string{kept, removed, erased, lost})
	p.Kill()
	id, err := rules.ParseID(filepath.Base(lost))
	if err == nil {
		err = pgtest.Exec(server.URL, "DELETE FROM carts WHERE id = $1", id[:])
	}
	if err != nil {
		t.Fatal(err)
	}

	second := server.Database(t, "restored")
	server.Run(t, "pg_restore", "-h", server.Dir(), "-U", "cartd", "--dbname=restored", "--no-owner", "cartd.dump")
	p = harness.StartOn(t, "--database-url", server.URL)
	p.WantShown(map[string]string{kept: now[kept], lost: "404"})
	harness.MustRestore(t, harness.RestoreCounts{Changed: 1, Unchanged: 3, Erased: 1}, "--database-url", server.URL, second)
	p.WantShown(now)
	harness.MustRestore(t, harness.RestoreCounts{Unchanged: 4, Erased: 1}, "--database-url", server.URL, second)
	harness.StartOn(t, "--database-url", second).WantShown(then)

	third := server.Database(t, "nothing")
	if code, _, stderr := harness.Cartd(t, "restore", "--database-url", server.URL, third); code != 1 || !strings.Contains(stderr, "is empty, belongs to another application") {
		t.Errorf("restore from a database without cartd's schema: exit code %d, %s", code, stderr)
	}
	if err := pgtest.Exec(third, "CREATE TABLE goose_db_version ()"); err != nil {
		t.Errorf("restore modified its source database: %v", err)
	}
}
