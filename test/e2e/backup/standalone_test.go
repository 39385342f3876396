//go:build e2e

package backup

import (
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestStandaloneNodeRepairsARestoredDatabase loses the database of a running node, and recovers it from a dump. Retention
// is off, as if the writes were older than --database-lag.
func TestStandaloneNodeRepairsARestoredDatabase(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url := server.Database(t, "shop")
	args := []string{"--database-url", url, "--database-lag", "0s"}
	p := harness.StartOn(t, args...)
	changed, erased := p.Create(1), p.Create(1)
	dump := filepath.Join(server.Dir(), "dump")
	server.Run(t, "pg_dump", "--format=custom", "--file", dump, url)
	p.MustDo("DELETE", erased, "")
	p.Terminate() // so that the next process knows of the erasure only from the database

	p = harness.StartOn(t, args...)
	setUnits(p, changed, 2)
	want := p.Shown([]string{changed, p.Create(3)})
	want[erased] = "404"

	server.Run(t, "pg_restore", "--no-owner", "--dbname", server.Database(t, "restored"), dump)
	harness.NoError(t, pgtest.Exec(server.URL, "DROP DATABASE shop WITH (FORCE)"))
	harness.Await(t, "the node notices the outage", func() bool { return !p.Status().Store.Reachable })
	harness.NoError(t, pgtest.Exec(server.URL, "ALTER DATABASE restored RENAME TO shop"))
	if code, stdout, stderr := harness.Cartd(t, "database", "accept", "--database-url", url); code != 0 {
		t.Fatalf("accept: exit code %d, %s%s", code, stdout, stderr)
	}
	harness.Await(t, "status is ok", func() bool {
		code, _, _ := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(p.Admin, "http://"))
		return code == 0
	})
	p.Kill()
	harness.StartOn(t, args...).WantShown(want)
}
