package pg

import (
	"bytes"
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/filetest"
)

func mustSource(t *testing.T, url, file string) (*Source, *bytes.Buffer) {
	t.Helper()
	var log bytes.Buffer
	s, err := NewSource(url, Options{URLFile: file, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	return s, &log
}

func renewed(s *Source) *pgx.ConnConfig {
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
