//go:build e2e

package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/crdt"
	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// hasFinding reports whether one of the node's status findings contains words.
func hasFinding(p *harness.Process, words string) bool {
	doc := p.Status()
	return slices.ContainsFunc(status.Judge(&doc), func(f status.Finding) bool { return strings.Contains(f.Says, words) })
}

// TestDatabaseIsWatched checks that an idle standalone node reports when its database is emptied or unreachable.
func TestDatabaseIsWatched(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	server, dir := pgtest.Start(t), t.TempDir()
	url, backup := server.Database(t, "shop"), server.Database(t, "backup")
	execute := func(url, statement string) {
		t.Helper()
		if err := pgtest.Exec(url, statement); err != nil {
			t.Fatal(err)
		}
	}
	command := func(wantOutput string, args ...string) {
		t.Helper()
		if code, stdout, stderr := harness.Cartd(t, append(args, "--database-url", url)...); code != 0 || !strings.Contains(stdout, wantOutput) {
			t.Fatalf("%v: exit code %d, %s%s", args, code, stdout, stderr)
		}
	}
	p := harness.StartOn(t, "--database-url", url, "--data-dir", dir)
	want := func(path string, status int) {
		t.Helper()
		a := p.Must("GET", path, "")
		if found := hasFinding(p, "was emptied"); a.Status != status || found != (status == http.StatusServiceUnavailable) {
			t.Fatalf("got %d %s, want %d; reported as emptied: %v", a.Status, a.Body, status, found)
		}
	}
	path, unknown := p.Create(1), "/v1/carts/"+rules.NewID().String()
	p.Terminate()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 1}, "--database-url", backup, url)
	execute(url, "DROP TABLE carts, fragments, goose_db_version")

	p = harness.StartOn(t, "--database-url", url, "--data-dir", dir)
	want(path, http.StatusServiceUnavailable)
	p.Create(1)
	p.Terminate()
	p = harness.StartOn(t, "--database-url", url)
	unsaved := filepath.Join(dir, node.UnsavedPrefix+"file")
	erasure := spill.Change{ID: rules.NewID(), Payload: crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})}
	if _, err := spill.Write(unsaved, slices.Values([]spill.Change{erasure})); err != nil {
		t.Fatal(err)
	}
	command("restored "+unsaved+" into ", "restore", unsaved)
	want(path, http.StatusServiceUnavailable)
	command("no longer marked as emptied", "restore", backup)
	want(unknown, http.StatusNotFound)
	want(path, http.StatusOK)

	execute(url, "TRUNCATE carts")
	harness.Await(t, "the node notices the emptied database without a request", func() bool { return hasFinding(p, "was emptied") })
	command("is accepted without a restore", "database", "accept")
	want(unknown, http.StatusNotFound)

	execute(server.URL, "ALTER DATABASE shop ALLOW_CONNECTIONS false")
	execute(server.URL, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'shop'")
	harness.Await(t, "the node reports the database as unreachable", func() bool {
		return hasFinding(p, "unreachable for") && hasFinding(p, "not currently accepting connections")
	})
	execute(server.URL, "ALTER DATABASE shop ALLOW_CONNECTIONS true")
	harness.Await(t, "the node reaches the database again", func() bool { return p.Status().Store.Reachable })
}

func TestReplacementNodeRestoresReplication(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	server := pgtest.Start(t)
	c := harness.NewCluster(t, 3, server.URL)
	server.Stop(t)
	p := c.Node(0)
	p.Create(1)
	c.Node(2).Kill()
	harness.Await(t, "the cart is under-replicated", func() bool { return hasFinding(p.Process, "live nodes are known to hold") })
	c.Replace(2)
	for i := range 3 {
		harness.Await(t, "the cart is fully replicated again", func() bool {
			return !hasFinding(c.Node(i).Process, "live nodes are known to hold") && !hasFinding(c.Node(i).Process, "may be missing changes")
		})
	}
}

// TestForeignDataDirectory checks that a node whose data directory was used with another database is not ready, and
// names the fingerprint file. Other nodes must be unaffected.
func TestForeignDataDirectory(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	url, dir := pgtest.New(t), t.TempDir()
	p := harness.StartOn(t, "--database-url", pgtest.New(t), "--data-dir", dir)
	p.Create(1)
	p.Terminate()
	live := harness.StartOn(t, "--database-url", url)
	live.Create(1)

	file := filepath.Join(dir, "cartd-database.json")
	code, _, stderr := harness.Cartd(t, "check", "--database-url", url, "--data-dir", dir)
	if code != 2 || !strings.Contains(stderr, file) {
		t.Errorf("cartd check exits with %d and %q, want 2 and the file's name", code, stderr)
	}

	for range 2 { // the problem must persist across a restart
		p = harness.StartOn(t, "--database-url", url, "--data-dir", dir)
		if ready := p.ReadyStatus(); ready != http.StatusServiceUnavailable || !hasFinding(p, file) {
			t.Errorf("/readyz returns %d; checks: %v", ready, p.Status().Checks)
		}
		p.Terminate()
		if a := live.Must("GET", "/v1/carts/"+rules.NewID().String(), ""); a.Status != http.StatusNotFound {
			t.Fatalf("unknown cart at the other node: got %d %s, want 404", a.Status, a.Body)
		}
	}
	harness.NoError(t, os.Remove(file))
	p = harness.StartOn(t, "--database-url", url, "--data-dir", dir)
	if p.ReadyStatus() != http.StatusOK {
		t.Errorf("not ready without the file: %v", p.Status().Checks)
	}
}
