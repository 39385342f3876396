package cli

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/base/fileutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// wantCheck runs cartd check, and fails the test unless it exits with code and prints all texts on standard error. Without
// texts, it must print no note there.
func wantCheck(t *testing.T, args string, code int, texts ...string) {
	t.Helper()
	got, _, stderr := cartd(t, strings.Fields("check "+args)...)
	if got != code || strings.Contains(stderr, "sesame") {
		t.Errorf("check %s: got exit code %d, want %d and no password:\n%s", args, got, code, stderr)
	}
	if len(texts) == 0 && !isQuiet(stderr) {
		t.Errorf("check %s is not quiet:\n%s", args, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stderr, text) {
			t.Errorf("check %s: %q is missing from:\n%s", args, text, stderr)
		}
	}
}

// isQuiet reports whether the output of cartd check has only the lines that the flags alone cause.
func isQuiet(stderr string) bool {
	for line := range strings.Lines(stderr) {
		if !strings.HasPrefix(line, "not tested: ports") && !strings.HasSuffix(line, "without --offline\n") {
			return false
		}
	}
	return true
}

func mustExec(t *testing.T, url, statements string) {
	t.Helper()
	if err := pgtest.Exec(url, statements); err != nil {
		t.Fatal(err)
	}
}

func mustMigrate(t *testing.T, args ...string) {
	t.Helper()
	if code, _, stderr := cartd(t, append([]string{"migrate"}, args...)...); code != 0 {
		t.Fatalf("migrate: exit code %d: %s", code, stderr)
	}
}

// startOnLoopback starts a server without TLS, and returns its IP address.
func startOnLoopback(t *testing.T) (_ *pgtest.Server, address string) {
	t.Helper()
	server, direct := pgtest.StartOnTCP(t)
	u, err := url.Parse(direct)
	if err != nil {
		t.Fatal(err)
	}
	return server, u.Hostname()
}

// remoteURL returns a URL without an sslmode, whose host names stand for other machines but lead to addresses.
func remoteURL(names string, addresses ...string) string {
	return fmt.Sprintf("postgres://cartd:sesame@%s/postgres?hostaddr=%s", names, strings.Join(addresses, ","))
}

// enableTLS gives a server a self-signed certificate for db.example, and returns its file.
func enableTLS(t *testing.T, server *pgtest.Server) (cert string) {
	t.Helper()
	u, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(u.Query().Get("host"), "data")
	owner, err := os.Stat(data)
	if err != nil {
		t.Fatal(err)
	}

	cert, key := filetest.WriteCertificate(t, t.TempDir(), "db.example")
	for name, source := range map[string]string{"server.crt": cert, "server.key": key} {
		f, err := os.OpenFile(filepath.Join(data, name), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteString(filetest.Content(t, source))
		if err := errors.Join(err, fileutil.ChownLike(f, owner), f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	server.Reload(t, "ssl", "on")
	return cert
}

func TestCheckTriesTLS(t *testing.T) {
	t.Parallel()
	server, address := startOnLoopback(t)
	remote := remoteURL("db.example", address)
	database := "--database-url " + remote

	wantCheck(t, database, 2, "--database-url", "server refused TLS connection", "sslmode=disable")
	wantCheck(t, "--ledger-url "+remote, 2, "--ledger-url", "server refused TLS connection", "sslmode=disable")
	wantCheck(t, database+"&sslmode=require", 2, "server refused TLS connection")
	wantCheck(t, database+" --offline", 0, "note: --database-url states no sslmode", "not tested: the databases")
	wantCheck(t, database+"&sslmode=prefer", 0)
	wantCheck(t, database+"&sslmode=disable", 0)
	wantCheck(t, "--database-url postgres://cartd@"+address+"/postgres", 0)
	wantCheck(t, "--database-url postgres://stranger@"+address+"/postgres", 0, "not tested: --database-url", `"stranger" does not exist`)

	cert := enableTLS(t, server)
	trust := "&sslrootcert=" + cert
	alias := "--database-url " + remoteURL("alias.example", address)
	wantCheck(t, database, 2, "x509", "sslrootcert=FILE")
	wantCheck(t, database+"&sslmode=verify-ca", 2, "x509", "use the name in the certificate")
	wantCheck(t, alias+trust, 2, "not alias.example")
	wantCheck(t, database+trust, 0)
	wantCheck(t, database+"&sslmode=require", 0)
	wantCheck(t, alias+trust+"&sslmode=verify-ca", 0)

	other, _ := filetest.WriteCertificate(t, t.TempDir(), "other")
	wantCheck(t, database+"&sslmode=verify-ca&sslrootcert="+other, 2, "x509")

	server.Stop(t)
	wantCheck(t, database, 0, "not tested: --database-url", "connection refused", "note: --database-url states no sslmode")
}

func TestCheckTriesEachServer(t *testing.T) {
	t.Parallel()
	primary, secure := startOnLoopback(t)
	_, plain := startOnLoopback(t)
	both := "--database-url " + remoteURL("db.example,other.example", secure, plain) + "&sslrootcert=" + enableTLS(t, primary)

	wantCheck(t, both, 0, "note: --database-url", "other.example", "failover")

	// Only the default mode keeps a node unready while the primary is down.
	primary.Stop(t)
	wantCheck(t, both, 2, "other.example", "server refused TLS connection")
	wantCheck(t, both+"&sslmode=verify-full", 0, "note: --database-url", "other.example")
}

func TestCheckNotesAsynchronousCommits(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for _, level := range []string{"local", "remote_write", "on"} {
		server.Reload(t, "synchronous_commit", level)
		wantCheck(t, "--database-url "+server.URL, 0)
	}

	mustExec(t, server.URL, "ALTER ROLE cartd SET synchronous_commit = off")
	wantCheck(t, "--database-url "+server.URL, 0, "note: --database-url has synchronous_commit=off")
	wantCheck(t, "--ledger-url "+server.URL, 0, "note: --ledger-url has synchronous_commit=off")
	wantCheck(t, "--offline --database-url "+server.URL, 0)

	if tables, err := pgtest.Count(server.URL, "pg_tables WHERE schemaname = 'public'"); tables != 0 || err != nil {
		t.Errorf("check created %d tables (error: %v)", tables, err)
	}
}

func TestCheckNotesDataAPI(t *testing.T) {
	t.Parallel()
	const revocable, lasting = "a node will revoke", "a node cannot revoke"
	server := pgtest.Start(t)
	mustExec(t, server.URL, `CREATE ROLE anon; CREATE ROLE reports; CREATE ROLE node LOGIN; CREATE TABLE articles ();
		GRANT SELECT ON articles TO anon; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, node`)
	owner := "--database-url " + server.URL
	user := strings.Replace(owner, "cartd@", "node@", 1)

	wantCheck(t, owner, 0)
	mustMigrate(t, "--database-url", server.URL)
	mustExec(t, server.URL, "GRANT SELECT ON carts TO reports")
	wantCheck(t, owner, 0)
	wantCheck(t, user, 0)

	for _, grant := range []string{"carts TO anon", "carts TO PUBLIC", "cartd_ledger_checkouts TO anon"} {
		mustExec(t, server.URL, "GRANT SELECT ON "+grant)
		wantCheck(t, owner, 0, "anon", revocable)
		wantCheck(t, user, 0, "anon", lasting, "cartd migrate") // also shows that the first check revoked nothing
		mustMigrate(t, "--database-url", server.URL)
		wantCheck(t, user, 0)
	}

	mustExec(t, server.URL, "GRANT SELECT ON cartd_ledger_checkouts TO anon")
	wantCheck(t, "--ledger-url "+server.URL, 0, "note: --ledger-url", revocable)
	mustExec(t, server.URL, "ALTER TABLE cartd_ledger_checkouts ENABLE ROW LEVEL SECURITY")
	wantCheck(t, owner, 0)

	for _, role := range []string{"reports", "pg_read_all_data"} {
		mustExec(t, server.URL, "GRANT "+role+" TO anon")
		wantCheck(t, owner, 0, lasting, "inherit")
		mustExec(t, server.URL, "REVOKE "+role+" FROM anon")
	}
}
