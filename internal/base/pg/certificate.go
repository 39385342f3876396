package pg

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/jackc/pgservicefile"
	"github.com/jackc/pgx/v5/pgconn"
)

// pinClientCertificate puts the client's certificate into the TLS settings of c, which the driver has parsed from
// databaseURL. The driver would read the files during each handshake, so connections would fail while the files are being
// replaced. It does not expose their names, so they are looked up again here.
func pinClientCertificate(c *pgconn.Config, databaseURL string) error {
	encrypted := slices.DeleteFunc(targets(c), func(t *pgconn.FallbackConfig) bool { return t.TLSConfig == nil })
	if len(encrypted) == 0 || c.SSLCertMode == "disable" {
		return nil
	}
	p, err := resolveParameters(databaseURL)
	if err != nil || p["sslcert"] == "" {
		return err
	}
	pair, err := loadCertificate(p["sslcert"], p["sslkey"], p["sslpassword"])
	if err != nil {
		return err
	}
	for _, t := range encrypted {
		t.TLSConfig.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// resolveParameters returns sslmode and the TLS files, among others. As in libpq, the URL takes precedence over the
// service file, the environment and the default files, in that order.
func resolveParameters(databaseURL string) (parameters, error) {
	p := defaultFiles()
	for _, name := range []string{"sslmode", "sslrootcert", "sslcert", "sslkey", "sslpassword", "service", "servicefile"} {
		p[name] = cmp.Or(os.Getenv("PG"+strings.ToUpper(name)), p[name])
	}
	query := queryParameters(databaseURL)
	maps.Copy(p, query)
	if p["service"] == "" {
		return p, nil
	}
	file, err := pgservicefile.ReadServicefile(p["servicefile"])
	if err != nil {
		return nil, fmt.Errorf("cannot read the service file %s", p["servicefile"]) // err may quote a password
	}
	service, err := file.GetService(p["service"])
	if err != nil {
		return nil, fmt.Errorf("cannot find the service %s: %w", p["service"], err)
	}
	maps.Copy(p, service.Settings)
	maps.Copy(p, query)
	return p, nil
}

// defaultFiles returns the files that the driver uses unless others are named.
func defaultFiles() parameters {
	p := parameters{}
	var dir string
	if home, err := os.UserHomeDir(); err == nil {
		dir = filepath.Join(home, ".postgresql")
		p["servicefile"] = filepath.Join(home, ".pg_service.conf")
	}
	if runtime.GOOS == "windows" {
		dir = filepath.Join(os.Getenv("APPDATA"), "postgresql")
		if services := filepath.Join(dir, ".pg_service.conf"); fileExists(services) {
			p["servicefile"] = services
		}
	}
	cert := filepath.Join(dir, "postgresql.crt")
	key := filepath.Join(dir, "postgresql.key")
	if dir != "" && fileExists(cert) && fileExists(key) {
		p["sslcert"] = cert
		p["sslkey"] = key
	}
	return p
}

func fileExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// queryParameters returns the query of a URL that the driver has accepted. Unlike in [url.Parse], there may be several
// hosts, a password may contain a question mark, and a plus is not a space.
func queryParameters(databaseURL string) parameters {
	_, rest, _ := strings.Cut(databaseURL, "://")
	if end := strings.IndexAny(rest, "@/"); end >= 0 && rest[end] == '@' {
		rest = rest[end:]
	}
	_, query, _ := strings.Cut(rest, "?")
	unescape := func(text string) string {
		text, _ = url.PathUnescape(strings.Trim(text, " ")) // the driver has rejected invalid escapes
		return text
	}
	p := parameters{}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		p[unescape(name)] = unescape(value)
	}
	return p
}

// loadCertificate reads a certificate and its key, which may be encrypted with password.
func loadCertificate(certFile, keyFile, password string) (tls.Certificate, error) {
	cert, err := os.ReadFile(certFile)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot read sslcert: %w", err)
	}
	key, err := os.ReadFile(keyFile)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot read sslkey: %w", err)
	}
	if block, _ := pem.Decode(key); block != nil && x509.IsEncryptedPEMBlock(block) { //nolint:staticcheck // the format that sslpassword is for
		block.Bytes, err = x509.DecryptPEMBlock(block, []byte(password)) //nolint:staticcheck // as above
		if err != nil {
			return tls.Certificate{}, fmt.Errorf("cannot decrypt sslkey with sslpassword: %w", err)
		}
		key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: block.Bytes})
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot use sslcert with sslkey: %w", err)
	}
	return pair, nil
}
