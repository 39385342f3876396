package node

import (
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// TestPruneRemovesErasedCartFromSpill checks that pruning during a database outage replaces an erased cart with its
// tombstone, and keeps the other cart.
func TestPruneRemovesErasedCartFromSpill(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	dir := t.TempDir()
	c := regionConfig(t, "postgres://cartd@/cartd?host="+dir)
	c.DataDir, c.HasDataDir = dir, true
	m := mustStart(t, c)
	var changes []spill.Change
	for i := range 2 {
		d := crdt.Event{Replica: 7, At: crdt.TimestampAt(time.Now())}.Add(new(crdt.State), strconv.Itoa(i), 1)
		changes = append(changes, spill.Change{ID: rules.NewID(), Payload: crdt.AppendDelta(nil, d)})
	}
	if _, err := spill.Write(filepath.Join(dir, m.nextSpillNameLocked()), slices.Values(changes)); err != nil {
		t.Fatal(err)
	}
	m.adoptSpills()
	changes[0].Payload = crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})
	m.service.Deliver(1, changes[0].ID, changes[0].Payload)
	m.pruneSpills()

	files := spillPaths(dir)
	if len(files) != 1 {
		t.Fatalf("got the files %v, want one", files)
	}
	var left []spill.Change
	for c, err := range spill.Read(files[0]) {
		if err != nil {
			t.Fatal(err)
		}
		left = append(left, c)
	}
	if !reflect.DeepEqual(left, changes) {
		t.Errorf("got %q in the file, want %q", left, changes)
	}
}

// TestFallbackSpillKeepsPreferredFile checks that a spill file in the temporary directory, which a reboot may clear,
// does not replace one in the data directory.
func TestFallbackSpillKeepsPreferredFile(t *testing.T) {
	server := pgtest.Start(t)
	worse, better := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", worse)
	c := regionConfig(t, server.URL)
	c.HasDataDir, c.DataDir = true, filepath.Join(t.TempDir(), "data")
	replaceLink(t, c.DataDir, better) // a running node's configuration must not change
	m := mustStart(t, c)
	await(t, "the node is ready", m.Ready)
	execute := func(statement string) {
		if err := pgtest.Exec(server.URL, statement); err != nil {
			t.Fatal(err)
		}
	}
	execute("ALTER TABLE carts DROP CONSTRAINT carts_pkey")
	response, err := http.Post("http://"+m.Addr().String()+"/v1/carts", "application/json", strings.NewReader(`{"currency":"EUR"}`))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close() // the write is rejected, but stays in memory as an unsaved change
	count := func(dir string) int { return len(spillPaths(dir)) }
	write := func(dir string, inBetter, inWorse int) {
		t.Helper()
		replaceLink(t, c.DataDir, dir)
		if path, err := m.writeSpill(); path == "" || err != nil {
			t.Errorf("got %q, %v; want a spill file", path, err)
		}
		if b, w := count(better), count(worse); b != inBetter || w != inWorse {
			t.Errorf("got %d files in the preferred directory and %d in the fallback, want %d and %d", b, w, inBetter, inWorse)
		}
	}
	write(better, 1, 0)
	write(filetest.New(t, ""), 1, 1) // the data directory is unusable
	write(better, 1, 0)
	execute("ALTER TABLE carts ADD PRIMARY KEY (id)")
	await(t, "all changes are saved", func() bool { return m.Status().Carts.Unsaved == 0 })
	if err := m.Stop(); err != nil {
		t.Error(err)
	}
	if b, w := count(better), count(worse); b+w > 0 {
		t.Errorf("got %d and %d files after a clean stop, want none", b, w)
	}
}

func TestFailedSpillKeepsTheEarlierFile(t *testing.T) {
	testutil.SkipUnlessLong(t)
	dir, unusable := t.TempDir(), filetest.New(t, "")
	c := regionConfig(t, "postgres://cartd@/cartd?host="+dir)
	c.HasDataDir = false
	t.Setenv("TMPDIR", dir)
	m := mustStart(t, c)

	d := crdt.Event{Replica: 7, At: crdt.TimestampAt(time.Now())}.Add(new(crdt.State), "apples", 1)
	m.service.Deliver(1, rules.NewID(), crdt.AppendDelta(nil, d))
	earlier, err := m.writeSpill()
	if earlier == "" || err != nil {
		t.Fatalf("got %q, %v; want a spill file", earlier, err)
	}

	t.Setenv("TMPDIR", unusable)
	if _, err := m.writeSpill(); err == nil {
		t.Error("got no error without a usable directory")
	}
	if files := spillPaths(dir); !slices.Equal(files, []string{earlier}) {
		t.Errorf("got the files %q after the failure, want %q", files, earlier)
	}

	t.Setenv("TMPDIR", dir)
	later, err := m.writeSpill()
	if files := spillPaths(dir); err != nil || !slices.Equal(files, []string{later}) {
		t.Errorf("got the files %q and error %v after the retry, want %q", files, err, later)
	}
}

// replaceLink atomically makes link a symbolic link to target.
func replaceLink(t *testing.T, link, target string) {
	t.Helper()
	next := link + ".next"
	if err := os.Symlink(target, next); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(next, link); err != nil {
		t.Fatal(err)
	}
}

func spillPaths(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, UnsavedPrefix+"*")) // cannot fail: the pattern is valid
	return paths
}
