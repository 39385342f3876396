package postgres

import (
	"bytes"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

func mustSource(t *testing.T, url, file string) (*source, *bytes.Buffer) {
	t.Helper()
	var log bytes.Buffer
	s, err := newSource(url, Options{URLFile: file, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	return s, &log
}

func renewed(s *source) *pgx.ConnConfig {
	c := s.config.ConnConfig.Copy()
	s.renew(c)
	return c
}

// TestHalfWrittenURLFile checks that no prefix of a new URL changes the next connection or reveals a password.
func TestHalfWrittenURLFile(t *testing.T) {
	t.Parallel()
	ca, _ := filetest.WriteCertificate(t, t.TempDir(), "ca")
	rest := "@db:5433/shop?search_path=cartd&sslmode=verify-full&sslrootcert=" + ca
	first, second := "postgres://one:sesame"+rest, "postgres://two:4711"+rest
	file := filetest.New(t, first)
	s, log := mustSource(t, first, file)
	for n := range len(second) {
		filetest.Replace(t, file, second[:n])
		if c := renewed(s); c.User != "one" || c.Password != "sesame" || c.TLSConfig.InsecureSkipVerify || c.TLSConfig.RootCAs == nil || len(c.Fallbacks) > 0 {
			t.Fatalf("%q was used", second[:n])
		}
	}
	filetest.Replace(t, file, second)
	if c := renewed(s); c.User != "two" || c.Password != "4711" {
		t.Errorf("got the user %s", c.User)
	}
	if got := log.String(); strings.Contains(got, "sesame") || strings.Contains(got, ":4711") || !strings.Contains(got, "reloaded the database credentials") {
		t.Errorf("logged:\n%s", got)
	}
}

// TestURLFileCannotRedirect checks that a URL for other tables is rejected, and logged once.
func TestURLFileCannotRedirect(t *testing.T) {
	t.Parallel()
	const url = "postgres://cartd:first@db/shop"
	for _, other := range []string{"other/shop", "db:5433/shop", "db/other", "db/shop?search_path=other", "db/shop?options=-csearch_path%3Dother"} {
		s, log := mustSource(t, url, filetest.New(t, "postgres://cartd:second@"+other))
		renewed(s)
		if c := renewed(s); c.Host != "db" || c.Password != "first" || strings.Count(log.String(), "another server, database or schema") != 1 {
			t.Errorf("%s was used, or not logged once:\n%s", other, log)
		}
	}
}

// TestCredentialFilesAreReread checks that the password file and the TLS files apply to the next connection, unless
// they are missing, empty or do not match.
func TestCredentialFilesAreReread(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cert, key := filetest.WriteCertificate(t, dir, "first")
	newCert, newKey := filetest.WriteCertificate(t, dir, "second")
	ca, passwords := filetest.New(t, filetest.Content(t, cert)), filetest.New(t, "*:*:*:cartd:first\n")
	s, _ := mustSource(t, "postgres://cartd@db/shop?sslmode=verify-full&sslrootcert="+ca+"&sslcert="+cert+"&sslkey="+key+"&passfile="+passwords, "")
	want := func(password, name string) {
		t.Helper()
		c := renewed(s)
		leaf := c.TLSConfig.Certificates[0].Leaf
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: c.TLSConfig.RootCAs}); c.Password != password || leaf.DNSNames[0] != name || err != nil {
			t.Fatalf("got the password %s and the certificate %s (by the CA: %v), want %s and %s", c.Password, leaf.DNSNames[0], err, password, name)
		}
	}
	filetest.Replace(t, passwords, "*:*:*:cartd:second\n")
	want("second", "first")
	for _, file := range []string{passwords, ca, cert, key} {
		content := filetest.Content(t, file)
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		want("second", "first")
		filetest.Replace(t, file, "")
		want("second", "first")
		filetest.Replace(t, file, content)
	}
	filetest.Replace(t, cert, filetest.Content(t, newCert))
	want("second", "first")
	filetest.Replace(t, key, filetest.Content(t, newKey))
	filetest.Replace(t, ca, filetest.Content(t, newCert))
	want("second", "second")
}

// TestPasswordRotation checks that every kind of connection logs in with a rotated password, and that a rejected login
// leaves the open connections alone.
func TestPasswordRotation(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url := server.AddUser(t, "shop", "first")
	if _, err := Open(background, url, Options{}); err == nil || !strings.Contains(err.Error(), "found no password") {
		t.Errorf("without a password: got %v", err)
	}
	file := filetest.New(t, url+"&password=first")
	s := open(t, url+"&password=first", Options{URLFile: file})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	wantState(t, s, b)

	execute(t, server.URL, "ALTER ROLE shop PASSWORD 'second'")
	filetest.Replace(t, file, url+"&password=sec")
	s.writers.Reset()
	next := b.add(t, "pears")
	if err := s.PutRegionsNote(background, []byte("note")); err == nil || errors.Is(err, ErrFirstLogin) || s.Reachable() != nil {
		t.Errorf("with half a password: got %v, and the outage %v", err, s.Reachable())
	}

	filetest.Replace(t, file, url+"&password=second")
	s.reset()
	commitWithRetry(t, s, next)
	wantState(t, s, b)
	if _, err := migrate(background, s.source, s.opts); err != nil {
		t.Error(err)
	}
	if err := s.extend(background, additions.Full); err != nil {
		t.Error(err)
	}

	// The default search_path prefers a schema with the user's name.
	execute(t, server.URL, "CREATE ROLE twin LOGIN SUPERUSER; CREATE ROLE stranger LOGIN SUPERUSER; CREATE SCHEMA stranger")
	for user, want := range map[string]error{"twin": nil, "stranger": errOtherSchema} {
		filetest.Replace(t, file, strings.Replace(url, "shop@", user+"@", 1))
		s.writers.Reset()
		if err := s.PutRegionsNote(background, []byte(user)); !errors.Is(err, want) {
			t.Errorf("as %s: got %v, want %v", user, err, want)
		}
	}
}
