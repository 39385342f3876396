package main

import (
	"bytes"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
)

// The data is in PostgreSQL: a node that is killed and one that is started find it there. Without
// PostgreSQL writes are refused and reads of resident carts go on; when it is back, so are writes.
func TestPostgres(t *testing.T) {
	t.Parallel()
	build(t)
	server := pgtest.Start(t)
	p := startOn(t, "--database-url", server.URL)
	path := p.create(3)
	if a := p.must("POST", path+"/line-items", `{"sku":"TEE-RED","quantity":2}`); a.status != http.StatusOK && a.status != http.StatusCreated {
		t.Fatalf("add: %d %s", a.status, a.body)
	}
	wantQuantity := func(want int64) {
		t.Helper()
		if a := p.must("GET", path, ""); a.status != http.StatusOK || a.cart.TotalQuantity != want {
			t.Fatalf("got %d %s, want %d units", a.status, a.body, want)
		}
	}
	wantQuantity(5)
	p.kill()
	p = startOn(t, "--database-url", server.URL)
	wantQuantity(5)

	server.Stop(t)
	const add = `{"sku":"TEE-RED","quantity":1}`
	a := p.must("POST", path+"/line-items", add, "Idempotency-Key", "one")
	if a.status != http.StatusServiceUnavailable || a.problem.Type != "/problems/not-durable" || a.header.Get("Retry-After") == "" {
		t.Errorf("without PostgreSQL a write got %d %s, not 503 not-durable with Retry-After", a.status, a.body)
	}
	await(t, "the node is not ready", func() bool { return p.readyStatus() == http.StatusServiceUnavailable })
	wantQuantity(5)
	server.Restart(t)
	await(t, "the node is ready again", func() bool { return p.readyStatus() == http.StatusOK })
	if a := p.must("POST", path+"/line-items", add, "Idempotency-Key", "one"); a.status >= 300 || a.cart.TotalQuantity != 6 {
		t.Errorf("the retry got %d %s", a.status, a.body)
	}
	if code := p.terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.output())
	}
	p = startOn(t, "--database-url", server.URL)
	wantQuantity(6)
}

func TestMigrateCommand(t *testing.T) {
	t.Parallel()
	build(t)
	url := pgtest.New(t)
	for _, want := range []string{"the schema went from version 0 to 1", "the schema is up to date, at version 1"} {
		var stdout, stderr bytes.Buffer
		// It runs in the environment of serve.
		code := run(t.Context(), []string{"migrate"}, []string{"CARTD_DATABASE_URL=" + url, "CARTD_LISTEN=:80"}, &stdout, &stderr)
		if code != 0 || !strings.Contains(stdout.String(), want) {
			t.Fatalf("exit code %d, %s%s", code, &stdout, &stderr)
		}
	}
}

// TestDatabaseSettings: what contradicts itself or cannot be used is refused, and no password shown.
func TestDatabaseSettings(t *testing.T) {
	const url = "postgres://cartd:sesame@127.0.0.1:1/db"
	for name, test := range map[string]struct {
		args, environ []string
		code          int
		says          string
	}{
		"both to restore":  {[]string{"restore", "--database-url", url, "--data-dir", "x", "y"}, nil, 2, "contradict"},
		"both flags":       {[]string{"serve", "--database-url", url, "--data-dir", "x", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, nil, 1, "postgres: open"},
		"another variable": {[]string{"serve", "--database-url", url, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, []string{"CARTD_DATA_DIR=x"}, 1, "postgres: open"},
		"empty":            {[]string{"serve"}, []string{"CARTD_DATABASE_URL="}, 2, "--database-url is not a URL"},
		"no PostgreSQL":    {[]string{"serve", "--database-url", "mysql://cartd:sesame@127.0.0.1/db"}, nil, 2, "--database-url is not a URL"},
		"malformed":        {[]string{"serve", "--database-url", "postgres://cartd:sesame@127.0.0.1:x/db"}, nil, 2, "--database-url is not a URL"},
		"nobody there":     {[]string{"serve", "--database-url", url, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, nil, 1, "postgres: open"},
		"fsync of files":   {[]string{"serve", "--database-fsync-elsewhere"}, nil, 2, "needs --database-url"},
		"fsync of a file":  {[]string{"restore", "--database-fsync-elsewhere", "x"}, nil, 2, "needs --database-url"},
		"fsync of another": {[]string{"restore", "--data-dir", "x/y/z", "x"}, []string{"CARTD_DATABASE_URL=" + url, "CARTD_DATABASE_FSYNC_ELSEWHERE=true"}, 1, "x: no such file"},
		"migrate nothing":  {[]string{"migrate"}, nil, 2, "needs --database-url"},
		"migrate nobody":   {[]string{"migrate", "--database-url", url}, nil, 1, "postgres: migrate"},
		"misspelt":         {[]string{"migrate"}, []string{"CARTD_DATABSE_URL=" + url}, 2, "unknown CARTD_DATABSE_URL; did you mean CARTD_DATABASE_URL?"},
	} {
		var out bytes.Buffer
		code := run(t.Context(), test.args, test.environ, &out, &out)
		if code != test.code || !strings.Contains(out.String(), test.says) || strings.Contains(out.String(), "sesame") {
			t.Errorf("%s: exit code %d: %s", name, code, &out)
		}
	}
}

// TestFsyncElsewhere: a server that runs with fsync=off is taken at the word of who runs the node, and of nobody else.
func TestFsyncElsewhere(t *testing.T) {
	t.Parallel()
	build(t)
	url := pgtest.Start(t, "fsync=off").URL
	file := filepath.Join(t.TempDir(), "backup")
	for _, command := range []string{"serve --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0", "restore " + emptyBackup(t, file)} {
		code, stdout, stderr := cartd(t, append(strings.Fields(command), "--database-url", url)...)
		if code != 1 || !strings.Contains(stderr, "fsync=off") || !strings.Contains(stderr, "--database-fsync-elsewhere") {
			t.Errorf("%s: exit code %d, %s%s", command, code, stdout, stderr)
		}
	}
	p := startOn(t, "--database-url", url, "--database-fsync-elsewhere")
	path := p.create(3)
	want := p.shown([]string{path})
	if !strings.Contains(p.output(), "--database-fsync-elsewhere says that its storage keeps") {
		t.Errorf("nothing says whose word is taken:\n%s", p.output())
	}
	p.terminate()
	mustRestore(t, joined{}, "--database-url", url, "--database-fsync-elsewhere", file)
	dir := t.TempDir()
	mustRestore(t, joined{changed: 1}, "--data-dir", dir, url) // which is only read
	start(t, dir).wantShown(want)
}

// emptyBackup makes a backup without a cart, and returns its name.
func emptyBackup(t *testing.T, file string) string {
	t.Helper()
	dir := t.TempDir()
	start(t, dir).terminate()
	if code, stdout, stderr := cartd(t, "backup", "--data-dir", dir, file); code != 0 {
		t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
	}
	return file
}

// TestBehindPooler: migrate, a node, and a restore from there and to there work through PgBouncer.
func TestBehindPooler(t *testing.T) {
	t.Parallel()
	build(t)
	server := pgtest.Start(t)
	bouncer := server.Bouncer(t, "pool_mode=transaction")
	server.Database(t, "other")
	url, other := bouncer.URL("postgres"), bouncer.URL("other")
	for _, want := range []string{"the schema went from version 0 to 1", "the schema is up to date, at version 1"} {
		if code, stdout, stderr := cartd(t, "migrate", "--database-url", url); code != 0 || !strings.Contains(stdout, want) {
			t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
		}
	}
	p := startOn(t, "--database-url", url)
	paths := []string{p.create(1), p.create(2)}
	p.removeLines(paths[1])
	want := p.shown(paths)
	p.terminate()
	mustRestore(t, joined{changed: 2}, "--database-url", other, url)
	startOn(t, "--database-url", other).wantShown(want)
}

// startOn starts cartd with the store that args say.
func startOn(t testing.TB, args ...string) *process {
	t.Helper()
	cartd, _ := build(t)
	p := launchCommand(t, exec.Command(cartd, append(listening(), args...)...))
	if p.api == "" {
		t.Fatalf("cartd did not start:\n%s", p.output())
	}
	return p
}
