//go:build e2e

package node

import (
	"bytes"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/cli"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestPostgres checks that carts in PostgreSQL survive a node's crash. While PostgreSQL is down, writes must be
// rejected and resident carts must stay readable. Writes must resume when it returns.
func TestPostgres(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	server := pgtest.Start(t)
	p := harness.StartOn(t, "--database-url", server.URL)
	path := p.Create(3)
	if a := p.Must("POST", path+"/line-items", `{"sku":"TEE-RED","quantity":2}`); a.Status != http.StatusOK && a.Status != http.StatusCreated {
		t.Fatalf("add: %d %s", a.Status, a.Body)
	}
	wantQuantity := func(want int64) {
		t.Helper()
		if a := p.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != want {
			t.Fatalf("got %d %s, want %d units", a.Status, a.Body, want)
		}
	}
	wantQuantity(5)
	p.Kill()
	p = harness.StartOn(t, "--database-url", server.URL)
	wantQuantity(5)

	server.Stop(t)
	const add = `{"sku":"TEE-RED","quantity":1}`
	a := p.Must("POST", path+"/line-items", add, "Idempotency-Key", "one")
	if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/not-durable" || a.Header.Get("Retry-After") == "" {
		t.Errorf("write without PostgreSQL: got %d %s, want 503 not-durable with Retry-After", a.Status, a.Body)
	}
	harness.Await(t, "the node is not ready", func() bool { return p.ReadyStatus() == http.StatusServiceUnavailable })
	wantQuantity(5)
	server.Restart(t)
	harness.Await(t, "the node is ready again", func() bool { return p.ReadyStatus() == http.StatusOK })
	if a := p.Must("POST", path+"/line-items", add, "Idempotency-Key", "one"); a.Status >= 300 || a.Cart.TotalQuantity != 6 {
		t.Errorf("retry: got %d %s, want 6 units", a.Status, a.Body)
	}
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
	p = harness.StartOn(t, "--database-url", server.URL)
	wantQuantity(6)
}

func TestMigrateCommand(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	url := pgtest.New(t)
	for _, want := range []string{"the schema went from version 0 to 1", "the schema is up to date, at version 1"} {
		var stdout, stderr bytes.Buffer
		// migrate must tolerate environment variables that are meant for serve.
		code := cli.Run(t.Context(), []string{"migrate"}, []string{"CARTD_DATABASE_URL=" + url, "CARTD_LISTEN=:80"}, &stdout, &stderr)
		if code != 0 || !strings.Contains(stdout.String(), want) {
			t.Fatalf("exit code %d, %s%s", code, &stdout, &stderr)
		}
	}
}

// TestFsyncElsewhere checks that cartd writes to a server with fsync=off only if the operator passes
// --database-fsync-elsewhere.
func TestFsyncElsewhere(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	url := pgtest.Start(t, "fsync=off").URL
	file := filepath.Join(t.TempDir(), "backup")
	for _, command := range []string{"serve --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0", "restore " + emptyBackup(t, file)} {
		code, stdout, stderr := harness.Cartd(t, append(strings.Fields(command), "--database-url", url)...)
		if code != 1 || !strings.Contains(stderr, "fsync=off") || !strings.Contains(stderr, "--database-fsync-elsewhere") {
			t.Errorf("%s: exit code %d, %s%s", command, code, stdout, stderr)
		}
	}
	p := harness.StartOn(t, "--database-url", url, "--database-fsync-elsewhere")
	path := p.Create(3)
	want := p.Shown([]string{path})
	if !strings.Contains(p.Output(), "trusting --database-fsync-elsewhere that its storage makes commits durable") {
		t.Errorf("the log does not mention that the node relies on --database-fsync-elsewhere:\n%s", p.Output())
	}
	p.Terminate()
	harness.MustRestore(t, harness.RestoreCounts{}, "--database-url", url, "--database-fsync-elsewhere", file)
	dir := t.TempDir()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 1}, "--data-dir", dir, url) // a restore source needs no flag, because it is only read
	harness.Start(t, dir).WantShown(want)
}

// emptyBackup writes a backup of an empty store to file, and returns file.
func emptyBackup(t *testing.T, file string) string {
	t.Helper()
	dir := t.TempDir()
	harness.Start(t, dir).Terminate()
	if code, stdout, stderr := harness.Cartd(t, "backup", "--data-dir", dir, file); code != 0 {
		t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
	}
	return file
}

// TestBehindPooler checks that migrate, serve and restore, as both source and target, work through PgBouncer.
func TestBehindPooler(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	server := pgtest.Start(t)
	bouncer := server.Bouncer(t, "pool_mode=transaction")
	server.Database(t, "other")
	url, other := bouncer.URL("postgres"), bouncer.URL("other")
	for _, want := range []string{"the schema went from version 0 to 1", "the schema is up to date, at version 1"} {
		if code, stdout, stderr := harness.Cartd(t, "migrate", "--database-url", url); code != 0 || !strings.Contains(stdout, want) {
			t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
		}
	}
	p := harness.StartOn(t, "--database-url", url)
	paths := []string{p.Create(1), p.Create(2)}
	p.RemoveLines(paths[1])
	want := p.Shown(paths)
	p.Terminate()
	harness.MustRestore(t, harness.RestoreCounts{Changed: 2}, "--database-url", other, url)
	harness.StartOn(t, "--database-url", other).WantShown(want)
}
