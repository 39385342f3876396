package pg

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	neturl "net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// certificateReader starts a fake server that asks for a client certificate. It returns the server's URL, and a function
// that connects as a source would and returns the name in the certificate that the server got, or "".
func certificateReader(t *testing.T) (url string, presented func(*Source) string) {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filetest.WriteCertificate(t, t.TempDir(), "server"))
	if err != nil {
		t.Fatal(err)
	}
	var name atomic.Value
	url = pgtest.RejectingServer(t, &tls.Config{
		Certificates: []tls.Certificate{pair},
		ClientAuth:   tls.RequestClientCert,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) > 0 {
				name.Store(state.PeerCertificates[0].DNSNames[0])
			}
			return nil
		},
	}, &pgproto3.ErrorResponse{Severity: "FATAL", Code: "28000"})
	return url + "sslmode=require", func(s *Source) string {
		name.Store("")
		_, _ = pgx.ConnectConfig(background, renewed(s)) // rejected after the handshake
		return name.Load().(string)
	}
}

// TestClientCertificateSettings checks that the server gets the certificate in whichever way it is configured, and that
// the ways take precedence as in libpq.
func TestClientCertificateSettings(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the default files are elsewhere")
	}
	home := t.TempDir()
	t.Setenv("HOME", home)
	url, presented := certificateReader(t)
	want := func(parameters, name string) {
		t.Helper()
		s, _ := mustSource(t, url+parameters, "")
		if got := presented(s); got != name {
			t.Errorf("with %q: the server got the certificate %q, want %q", parameters, got, name)
		}
	}
	want("", "")

	dir := filepath.Join(home, ".postgresql")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	filetest.WriteCertificate(t, dir, "postgresql")
	want("", "postgresql")

	cert, key := filetest.WriteCertificate(t, dir, "variable")
	t.Setenv("PGSSLCERT", cert)
	t.Setenv("PGSSLKEY", key)
	want("", "variable")

	cert, key = filetest.WriteCertificate(t, dir, "service")
	services := "[shop]\nsslcert=" + cert + "\nsslkey=" + key + "\n"
	want("&service=shop&servicefile="+filetest.New(t, services), "service")
	if err := os.WriteFile(filepath.Join(home, ".pg_service.conf"), []byte(services), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PGSERVICE", "shop")
	want("", "service")

	cert, key = filetest.WriteCertificate(t, dir, "a+b c")
	escaped := strings.NewReplacer(" ", "%20").Replace
	want("&sslcert="+escaped(cert)+"&sslkey="+escaped(key), "a+b c")
	want("&sslcert=&sslkey=", "")
	want("&sslcertmode=disable&sslcert=/missing", "")

	cert, key = filetest.WriteCertificate(t, dir, "url")
	both := filetest.New(t, filetest.Content(t, key)+filetest.Content(t, cert))
	want("&sslcert="+both+"&sslkey="+both, "url")

	plain, _ := pem.Decode([]byte(filetest.Content(t, key)))
	encrypted, err := x509.EncryptPEMBlock(rand.Reader, plain.Type, plain.Bytes, []byte("sesame"), x509.PEMCipherAES256) //nolint:staticcheck // libpq's format
	if err != nil {
		t.Fatal(err)
	}
	want("&sslcert="+cert+"&sslpassword=sesame&sslkey="+filetest.New(t, string(pem.EncodeToMemory(encrypted))), "url")

	url = strings.Replace(url, ":sesame@", ":se?same@", 1)
	url = strings.Replace(url, "cartd?", "cartd?sslcert="+cert+"&", 1)
	want("&sslkey="+key, "url")
}

// TestClientCertificateOnEachHost checks that the certificate also reaches a server that is not the first in the URL.
func TestClientCertificateOnEachHost(t *testing.T) {
	t.Parallel()
	url, presented := certificateReader(t)
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "client")
	url = strings.Replace(url, "@", "@"+neturl.PathEscape(t.TempDir())+":5432,", 1) // a socket without a server
	for _, mode := range []string{"prefer", "require"} {
		s, _ := mustSource(t, url+"&sslcert="+cert+"&sslkey="+key+"&sslmode="+mode, "")
		if got := presented(s); got != "client" {
			t.Errorf("with sslmode=%s: the server got the certificate %q", mode, got)
		}
	}
}

// TestClientCertificateRotation checks that the server gets the previous certificate until the new one is complete.
func TestClientCertificateRotation(t *testing.T) {
	t.Parallel()
	url, presented := certificateReader(t)
	dir := t.TempDir()
	cert, key := filetest.WriteCertificate(t, dir, "first")
	newCert, newKey := filetest.WriteCertificate(t, dir, "second")
	withCertificate := url + "&sslcert=" + cert + "&sslkey=" + key
	file := filetest.New(t, withCertificate)
	s, _ := mustSource(t, withCertificate, file)
	want := func(when, name string) {
		t.Helper()
		if got := presented(s); got != name {
			t.Errorf("%s: the server got the certificate %q, want %q", when, got, name)
		}
	}
	want("at first", "first")

	filetest.Replace(t, file, url)
	want("with a URL that was cut short", "first")
	filetest.Replace(t, file, withCertificate)

	filetest.Replace(t, cert, filetest.Content(t, newCert))
	want("with the previous key", "first")
	if err := os.Remove(key); err != nil {
		t.Fatal(err)
	}
	want("without a key", "first")
	filetest.Replace(t, key, filetest.Content(t, newKey))
	want("at last", "second")
}
