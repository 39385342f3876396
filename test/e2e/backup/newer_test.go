//go:build e2e

package backup

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/crdt"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// newerEncoding is a cart encoding that only a later release could decode.
var newerEncoding = []byte("\x02what a later release knows")

// makeNewer overwrites a cart's row with newerEncoding and a valid checksum. It returns the cart's id.
func makeNewer(t *testing.T, driver, database, path string) string {
	t.Helper()
	id, err := rules.ParseID(filepath.Base(path))
	if err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open(driver, database)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	checksum := int64(xxhash.Sum64(slices.Concat(id[:], newerEncoding)))
	if _, err := db.Exec("UPDATE carts SET state = $1, checksum = $2 WHERE id = $3", newerEncoding, checksum, id[:]); err != nil {
		t.Fatal(err)
	}
	return id.String()
}

// wantNewer checks that the API, status, metrics and log all report the cart at path as newer. It must be the only such
// cart.
func wantNewer(p *harness.Process, path string) {
	p.T.Helper()
	if a := p.Must("GET", path, ""); a.Status != http.StatusServiceUnavailable || !strings.Contains(a.Problem.Detail, "newer release") {
		p.T.Errorf("got %d %s, want 503 for a newer cart", a.Status, a.Body)
	}
	if s := p.Status().Store; s.Newer != 1 || s.Damaged != 0 || !strings.Contains(string(p.Page("/metrics")), "cartd_store_newer_carts 1") {
		p.T.Errorf("want 1 newer and 0 damaged carts in both metrics and status; status: %+v", s)
	}
	harness.Await(p.T, "the newer cart is logged", func() bool { return strings.Contains(p.Output(), "a stored cart was written by a later release") })
}

var newerRelease = regexp.MustCompile(`written by a (newer|later) release`)

// wantReportedNewer runs a command, checks that it reports the cart id as newer and not as damaged, and returns its
// standard output.
func wantReportedNewer(t *testing.T, id string, exit int, args ...string) string {
	t.Helper()
	code, stdout, stderr := harness.Cartd(t, args...)
	if code != exit || !strings.Contains(stderr, id) || !newerRelease.MatchString(stderr) || strings.Contains(stderr, "damaged") {
		t.Errorf("%v: exit code %d, %s%s", args, code, stdout, stderr)
	}
	return stdout
}

func TestNewerRowOfACartInMemory(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	url := pgtest.New(t)
	p := harness.StartOn(t, "--database-url", url)
	path := p.Create(1)
	makeNewer(t, "pgx", url, path)
	p.MustDo("POST", path+"/line-items", addTee)
	wantNewer(p, path)
	if n := harness.Query(t, url, "SELECT count(*)::TEXT FROM carts JOIN fragments USING (id) WHERE state = $1", newerEncoding); n != "1" {
		t.Errorf("got %s fragments beside the newer row, want 1", n)
	}
}

func TestNewerInBackupAndRestore(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	p := harness.Start(t, dir)
	path := p.Create(1)
	p.Create(2)
	p.Terminate()
	older := mustBackUp(t, dir)
	id := makeNewer(t, "sqlite", filepath.Join(dir, "cartd.db"), path)
	wantReportedNewer(t, id, 1, "restore", "--data-dir", dir, older)
	wantReportedNewer(t, id, 0, "backup", "--data-dir", dir, file)
	if output := wantReportedNewer(t, id, 1, "restore", "--data-dir", t.TempDir(), file); !strings.Contains(output, " 1 changed") {
		t.Errorf("the other cart was not restored: %s", output)
	}
	wantNewer(harness.Start(t, dir), path)
}

// TestNewerSpillFiles checks that a node keeps spill files in a newer format, even if they are incomplete.
func TestNewerSpillFiles(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	dir, key := t.TempDir(), harness.NewKey(t)
	keys, err := keyfile.ReadKeyring(key)
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, fmt.Sprint(node.UnsavedPrefix, "local-", keys.Fingerprints()[0], "-"))
	byChange, byHeader, old := spill.Part(name+"0-1.7"), spill.Part(name+"1-1.7"), time.Now().Add(-time.Hour)
	changes := []spill.Change{
		{ID: rules.NewID(), Payload: newerEncoding},
		{ID: rules.NewID(), Payload: crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})},
	}
	_, err = spill.Write(byChange, slices.Values(changes))
	err = errors.Join(err, os.WriteFile(byHeader, []byte("cartd unsaved 2\n"), 0o600), os.Chtimes(byChange, old, old), os.Chtimes(byHeader, old, old))
	if err != nil {
		t.Fatal(err)
	}
	id := changes[0].ID.String()
	if output := wantReportedNewer(t, id, 1, "restore", "--data-dir", t.TempDir(), byChange); !strings.Contains(output, "1 unsaved changes") {
		t.Errorf("the other change was not restored: %s", output)
	}
	n := harness.NewClusterWith(t, key, 1, pgtest.New(t), "--data-dir", dir).Node(0)
	n.Terminate()
	if left, err := filepath.Glob(spill.Part(name + "*")); err != nil || len(left) != 2 || !strings.Contains(n.Output(), id) {
		t.Errorf("want 2 remaining files and the cart's id in the log; got %v, %v; log: %s", left, err, n.Output())
	}
}
