//go:build e2e

package demo

import (
	"bufio"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// demoDatabases returns the number of databases that demos have on a server.
func demoDatabases(t *testing.T, server *pgtest.Server) int {
	t.Helper()
	count, err := pgtest.Count(server.URL, `pg_database WHERE datname LIKE 'cartd\_demo\_%'`)
	harness.NoError(t, err)
	return count
}

func execAll(t *testing.T, url string, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		harness.NoError(t, pgtest.Exec(url, statement))
	}
}

// TestShopsDatabaseIsUnchanged gives the demo the URL of a running node's database, in each way that a URL can name it.
func TestShopsDatabaseIsUnchanged(t *testing.T) {
	t.Parallel()
	server, url := pgtest.StartOnTCP(t)
	direct := server.Database(t, "shop")
	execAll(t, direct, "CREATE SCHEMA live", "ALTER ROLE cartd SET search_path = live")

	shop := strings.Replace(url, "/postgres?", "/shop?", 1)
	running := harness.StartOn(t, "--database-url", shop)
	shown := running.Shown([]string{running.Create(3)})

	// The node itself keeps updating its notes, which are among the fragments. Newer dumps have a random key.
	volatile := regexp.MustCompile(`(?m)^\\(un)?restrict .*$`)
	dump := func() string {
		return volatile.ReplaceAllString(server.Run(t, "pg_dump", "--exclude-table-data=live.fragments", direct), "")
	}
	before := dump()

	for _, given := range []string{
		shop,
		url + "&dbname=shop",
		shop + "&search_path=live",
		url + "&dbname=shop&options=-c%20search_path%3Dlive",
	} {
		d := startDemonstration(t, "--regions", "eu", "--no-load", "--database-url", given)
		d.addAndAwaitSave(d.create())

		own := strings.Replace(url, "/postgres?", "/"+d.state().Stores[0].Database+"?", 1)
		if rows, err := pgtest.Count(own, "public.carts"); rows != 1 || err != nil {
			t.Errorf("%s: the demo's database has %d carts (%v), want 1", given, rows, err)
		}
		d.finish()

		if after := dump(); after != before {
			t.Errorf("%s: the shop's database has changed from\n%s\nto\n%s", given, before, after)
		}
		if rows, err := pgtest.Count(direct, "live.fragments WHERE length(id) = 16"); rows != 0 || err != nil {
			t.Errorf("%s: the shop's database has %d fragments of carts (%v), want 0", given, rows, err)
		}
		if left := demoDatabases(t, server); left != 0 {
			t.Errorf("%s: %d databases remain", given, left)
		}
	}
	running.WantShown(shown)
}

func TestUnfitServersAreRejected(t *testing.T) {
	t.Parallel()
	server, url := pgtest.StartOnTCP(t, "max_connections=40")
	execAll(t, server.URL, "CREATE ROLE plain LOGIN", "CREATE ROLE limited LOGIN CREATEDB CONNECTION LIMIT 23")
	as := func(role string) string { return strings.Replace(url, "cartd@", role+"@", 1) }
	unsafe, unsafeURL := pgtest.StartOnTCP(t, "fsync=off")

	for _, test := range []struct{ url, regions, want string }{
		{as("nobody"), "1", `role "nobody" does not exist`},
		{as("plain"), "1", `ALTER ROLE "plain" CREATEDB`},
		{as("limited"), "1", `2 nodes need 14 connections and 10 to spare, but the connection limit of the role "limited" leaves 23`},
		{url, "2", "4 nodes need 28 connections and 10 to spare, but the server's max_connections leaves 3"},
		{server.Bouncer(t).URL("postgres"), "1", "connection pooler"},
		{unsafeURL, "1", "fsync=off"},
	} {
		code, stdout, stderr := harness.Cartd(t, "demo", "--port", "0", "--regions", test.regions, "--database-url", test.url)
		if code != 1 || stdout != "" || !strings.Contains(stderr, test.want) {
			t.Errorf("%s: got the exit code %d and %s%s, want 1 and %q", test.url, code, stdout, stderr, test.want)
		}
	}
	if created := demoDatabases(t, server) + demoDatabases(t, unsafe); created != 0 {
		t.Errorf("%d databases were created", created)
	}

	// One more connection is enough.
	execAll(t, server.URL, "ALTER ROLE limited CONNECTION LIMIT 24")
	d := startDemonstration(t, "--regions", "eu", "--no-load", "--database-url", as("limited"))
	d.addAndAwaitSave(d.create())
	d.finish()
}

func TestDatabasesOfAKilledDemo(t *testing.T) {
	t.Parallel()
	cartd, _ := harness.Build(t)
	server, url := pgtest.StartOnTCP(t)
	args := []string{"--regions", "eu", "--no-load", "--database-url", url}

	out := new(harness.LogBuffer)
	killed := exec.CommandContext(t.Context(), cartd, append([]string{"demo", "--port", "0"}, args...)...)
	killed.Env = append(harness.Environment(), "TMPDIR="+t.TempDir())
	killed.Stdout, killed.Stderr = out, out
	harness.NoError(t, killed.Start())
	harness.Await(t, "the demo is ready", func() bool { return strings.Contains(out.String(), "Ctrl-C") })
	name := regexp.MustCompile(`cartd_demo_eu_\w+`).FindString(out.String())

	beside := startDemonstration(t, args...)
	beside.finish()
	if strings.Contains(beside.out.String(), name) {
		t.Errorf("the database of a running demo is reported as left over:\n%s", beside.out)
	}

	harness.NoError(t, killed.Process.Kill())
	_ = killed.Wait()
	harness.Await(t, "its sessions have ended", func() bool {
		sessions, err := pgtest.Count(server.URL, "pg_stat_activity WHERE datname = '"+name+"'")
		return sessions == 0 && err == nil
	})

	next := startDemonstration(t, args...)
	next.finish()
	if left := demoDatabases(t, server); left != 1 {
		t.Fatalf("%d databases remain, want that of the killed demo", left)
	}

	command := regexp.MustCompile(`psql .*`).FindString(next.out.String())
	remove := exec.CommandContext(t.Context(), "sh", "-c", pgtest.Programs(t)+"/"+command)
	if output, err := remove.CombinedOutput(); err != nil || demoDatabases(t, server) != 0 {
		t.Errorf("the command %q has not removed the database: %v\n%s", command, err, output)
	}
}

// TestClosedTerminalDropsTheDatabases also covers a pipe whose reader has ended, because the demo prints its audit at exit.
func TestClosedTerminalDropsTheDatabases(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the demo would inherit nohup")
	}
	cartd, _ := harness.Build(t)
	server, url := pgtest.StartOnTCP(t)

	cmd := exec.CommandContext(t.Context(), cartd, "demo", "--port", "0", "--regions", "eu", "--database-url", url)
	out, err := cmd.StdoutPipe()
	harness.NoError(t, err)
	harness.NoError(t, cmd.Start())

	d := &demonstration{t: t}
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.Contains(lines.Text(), "Ctrl-C"); {
		d.url = cmp.Or(d.url, regexp.MustCompile(`http://\S+`).FindString(lines.Text()))
	}
	harness.Await(t, "the shoppers have added something", func() bool { return d.state().Load.Acknowledged > 0 })

	harness.NoError(t, out.Close())
	harness.NoError(t, cmd.Process.Signal(syscall.SIGHUP))
	if err := cmd.Wait(); err != nil || demoDatabases(t, server) != 0 {
		t.Errorf("the demo ended with %v, and left %d databases", err, demoDatabases(t, server))
	}
}

// TestTLSAndPasswordFile uses a server that requires both. The file has the password only for the URL's own port and
// database.
func TestTLSAndPasswordFile(t *testing.T) {
	t.Parallel()
	const password = "s3cret/?@"
	server, url := pgtest.StartOnTCP(t)
	cert, key := filetest.WriteCertificate(t, server.Dir(), "db.example")
	pgtest.User(t, cert)
	pgtest.User(t, key)
	execAll(t, server.URL,
		"CREATE ROLE me LOGIN CREATEDB PASSWORD '"+password+"'",
		"ALTER SYSTEM SET ssl = on",
		"ALTER SYSTEM SET ssl_cert_file = '"+cert+"'",
		"ALTER SYSTEM SET ssl_key_file = '"+key+"'",
	)
	const access = "local all all trust\nhostssl all me samenet scram-sha-256\n"
	harness.NoError(t, os.WriteFile(filepath.Join(server.Dir(), "data", "pg_hba.conf"), []byte(access), 0o600))
	server.Stop(t)
	server.Restart(t)

	address := regexp.MustCompile(`@(.+):`).FindStringSubmatch(url)[1]
	passfile := filetest.New(t, "*:5432:postgres:me:"+password+"\n")
	rest := "/postgres?sslmode=verify-full&sslrootcert=" + cert + "&hostaddr=" + address + "&passfile=" + passfile

	code, _, stderr := harness.Cartd(t, "demo", "--port", "0", "--database-url", "postgres://me@other.example"+rest)
	if code != 1 || !strings.Contains(stderr, "certificate") {
		t.Errorf("with another host name: got the exit code %d and %s, want 1 and a rejected certificate", code, stderr)
	}

	d := startDemonstration(t, "--regions", "eu", "--no-load", "--database-url", "postgres://me@db.example"+rest)
	cart := d.create()
	d.addAndAwaitSave(cart)

	// The outage makes the nodes log their connection errors.
	d.change("PATCH", "stores/eu", `{"stopped":true}`)
	d.add("eu-1", cart)
	var log []byte
	harness.Await(t, "a node has logged the outage", func() bool {
		log, _ = os.ReadFile(d.logFile())
		return strings.Contains(string(log), "failed to connect")
	})

	var state json.RawMessage
	d.call("GET", "/demo/state", "", &state)
	d.finish()
	if all := string(log) + string(state) + d.out.String(); strings.Contains(all, "s3cret") {
		t.Errorf("the password is in the log, the state or the output:\n%s", all)
	}
}
