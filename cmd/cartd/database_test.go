package main

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/cart"
	"cartd/cart/spill"
	"cartd/crdt"
	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
)

// findsThat reports whether a node has a finding with these words.
func (p *process) findsThat(words string) bool {
	z := p.status()
	return slices.ContainsFunc(status.Judge(&z), func(f status.Finding) bool { return strings.Contains(f.Says, words) })
}

// A node that is alone, and to which nobody writes, tells what became of its database.
func TestDatabaseIsWatched(t *testing.T) {
	t.Parallel()
	build(t)
	server, dir := pgtest.Start(t), t.TempDir()
	url, backup := server.Database(t, "shop"), server.Database(t, "backup")
	execute := func(url, statement string) {
		t.Helper()
		if err := pgtest.Exec(url, statement); err != nil {
			t.Fatal(err)
		}
	}
	command := func(says string, args ...string) {
		t.Helper()
		if code, stdout, stderr := cartd(t, append(args, "--database-url", url)...); code != 0 || !strings.Contains(stdout, says) {
			t.Fatalf("%v: exit code %d, %s%s", args, code, stdout, stderr)
		}
	}
	p := startOn(t, "--database-url", url, "--data-dir", dir)
	want := func(path string, status int) {
		t.Helper()
		a := p.must("GET", path, "")
		if found := p.findsThat("was emptied"); a.status != status || found != (status == http.StatusServiceUnavailable) {
			t.Fatalf("got %d %s, want %d; found emptied: %v", a.status, a.body, status, found)
		}
	}
	path, unknown := p.create(1), "/v1/carts/"+cart.NewID().String()
	p.terminate()
	mustRestore(t, joined{changed: 1}, "--database-url", backup, url)
	execute(url, "DROP TABLE carts, fragments, goose_db_version")

	p = startOn(t, "--database-url", url, "--data-dir", dir)
	want(path, http.StatusServiceUnavailable)
	p.create(1)
	p.terminate()
	p = startOn(t, "--database-url", url)
	unsaved := filepath.Join(dir, node.UnsavedPrefix+"file")
	erasure := spill.Change{ID: cart.NewID(), Payload: crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})}
	if _, err := spill.Write(unsaved, slices.Values([]spill.Change{erasure})); err != nil {
		t.Fatal(err)
	}
	command("is joined", "restore", unsaved)
	want(path, http.StatusServiceUnavailable)
	command("counts as whole again", "restore", backup)
	want(unknown, http.StatusNotFound)
	want(path, http.StatusOK)

	execute(url, "TRUNCATE carts")
	await(t, "it is noticed without a request", func() bool { return p.findsThat("was emptied") })
	command("accepted as it is", "database", "accept")
	want(unknown, http.StatusNotFound)

	execute(server.URL, "ALTER DATABASE shop ALLOW_CONNECTIONS false")
	execute(server.URL, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'shop'")
	await(t, "it is away", func() bool { return p.findsThat("away for") && p.findsThat("not currently accepting connections") })
	execute(server.URL, "ALTER DATABASE shop ALLOW_CONNECTIONS true")
	await(t, "it is back", func() bool { return p.status().Store.Reachable })
}

func TestNodeThatIsBackEndsUnderReplication(t *testing.T) {
	t.Parallel()
	build(t)
	server := pgtest.Start(t)
	c := newCluster(t, 3, server.URL)
	server.Stop(t)
	p := c.node(0)
	p.create(1)
	c.node(2).kill()
	await(t, "the cart is under-replicated", func() bool { return p.findsThat("live nodes are known to hold") })
	c.replace(2)
	for i := range 3 {
		await(t, "the loss is made good", func() bool {
			return !c.node(i).findsThat("live nodes are known to hold") && !c.node(i).findsThat("needs sync")
		})
	}
}
