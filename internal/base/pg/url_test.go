package pg

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// TestURLErrors checks that an error names its cause, and no secret.
func TestURLErrors(t *testing.T) {
	t.Parallel()
	const url = "postgres://cartd:sesame@db/cartd?"
	dir := t.TempDir()
	cert, key := filetest.WriteCertificate(t, dir, "one")
	_, otherKey := filetest.WriteCertificate(t, dir, "other")
	missing, text := filepath.Join(dir, "none.pem"), filetest.New(t, "sesame")
	for url, want := range map[string]string{
		url + "sslmode=verify-full&sslrootcert=" + missing: "cannot read sslrootcert: open " + missing,
		url + "sslrootcert=" + text:                        "sslrootcert contains no PEM certificate",
		url + "sslcert=" + missing + "&sslkey=" + key:      "cannot read sslcert: open " + missing,
		url + "sslcert=" + cert + "&sslkey=" + missing:     "cannot read sslkey: open " + missing,
		url + "sslcert=" + cert + "&sslkey=" + text:        "sslkey contains no PEM key",
		url + "sslcert=" + cert + "&sslkey=" + otherKey:    "cannot use sslcert with sslkey",
		url + "sslcert=x&sslkey=-----BEGIN%20sesame":       "must be the names of files",
		url + "sslmode=verify_full":                        "sslmode must be disable, allow",
		url + "sslMode=verify-full":                        `unknown parameter "sslMode"`,
		url + "ssl=require":                                `unknown parameter "ssl"`,
		url + "channel_binding=yes":                        "channel_binding",
		url + "connect_timeout=5s":                         "connect_timeout",
		url + "pool_max_conns=0":                           "pool_max_conns",
		url + "gssencmode=require":                         "gssencmode is not supported",
		url + "requiressl=1":                               "requiressl is not supported",
		url + "requirepeer=postgres":                       "requirepeer is not supported",
		url + "replication=database":                       "replication is not supported",
		url + "sslcrl=" + cert:                             "sslcrl is not supported",
		url + "sslcrldir=" + dir:                           "sslcrldir is not supported",
		url + "scram_client_key=sesame":                    "scram_client_key is not supported",
		url + "oauth_client_secret=sesame":                 "oauth_client_secret is not supported",
		url + "keepalives_idle=-1":                         "keepalives_idle must be",
		url + "ssl_min_protocol_version=1.3":               "ssl_min_protocol_version must be",
		url + "ssl_max_protocol_version=TLSv1.1":           "ssl_max_protocol_version must be",
		url + "hostaddr=db":                                "hostaddr must be",
		url + "hostaddr=127.0.0.1,127.0.0.2":               "hostaddr needs",
		url + "host=/run/postgresql&hostaddr=127.0.0.1":    "hostaddr needs",
		url + "sesame":                                     "not a URL",
		"postgres://cartd:open@sesame@db/cartd":            "not a URL",
		"postgres://cartd:12/sesame@db/cartd":              "not a URL",
		"postgres://cartd:sesame%@db/cartd":                "not a URL",
		"postgres://cartd:sesame":                          "not a URL",
	} {
		if got := fmt.Sprint(CheckURL(url)); !strings.Contains(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
	for _, url := range []string{"postgres://db:5432/cartd?user=me@shop.example&sslrootcert=" + cert, "postgres://cartd@db/carts@eu"} {
		if err := CheckURL(url); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// TestLibpqParameters checks that a server accepts a login with the libpq parameters that the driver does not know.
func TestLibpqParameters(t *testing.T) {
	t.Parallel()
	s := openDB(t, pgtest.New(t)+"&keepalives=1&keepalives_idle=30&keepalives_interval=10&keepalives_count=5&tcp_user_timeout=9000"+
		"&gssencmode=disable&gsslib=gssapi&gssdelegation=0&load_balance_hosts=random&sslcompression=0&sslcrl=&requiressl=0&replication=false"+
		"&ssl_min_protocol_version=TLSv1.2&ssl_max_protocol_version=TLSv1.3&client_encoding=auto&fallback_application_name=shop", DBOptions{})
	expectValue(t, s, "shop", "SHOW application_name")
}

func TestTLSVersionsAndHostAddresses(t *testing.T) {
	t.Parallel()
	config, err := parseURL("postgres://a,b:5433/cartd?sslmode=verify-full&ssl_min_protocol_version=TLSv1.3&hostaddr=127.0.0.1,::1")
	if err != nil {
		t.Fatal(err)
	}
	c := &config.ConnConfig.Config
	for i, want := range []string{"127.0.0.1:5432", "[::1]:5433"} {
		target := targets(c)[i]
		if got, err := c.LookupFunc(background, target.Host); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("%s resolves to %v, %v, want %s", target.Host, got, err, want)
		}
		if target.TLSConfig.MinVersion != tls.VersionTLS13 || target.TLSConfig.ServerName != target.Host {
			t.Errorf("%s: got the lowest version %x and the server name %s", target.Host, target.TLSConfig.MinVersion, target.TLSConfig.ServerName)
		}
	}
}

func TestUnreadVariables(t *testing.T) {
	t.Setenv("PGGSSENCMODE", "disable")
	t.Setenv("PGSSLCRL", "revoked.pem")
	var log bytes.Buffer
	warnOfUnreadVariables(slog.New(slog.NewTextHandler(&log, nil)))
	if got := log.String(); !strings.Contains(got, "PGSSLCRL") || strings.Contains(got, "PGGSSENCMODE") {
		t.Errorf("logged:\n%s", got)
	}
}

func TestReadURLFile(t *testing.T) {
	t.Parallel()
	const url = "postgres://cartd:sesame@db/cartd"
	for _, content := range []string{url, url + "\n", "\ufeff" + url + "\r\n", filetest.WaysToSave(url + "\n")["PowerShell"]} {
		if got, err := ReadURLFile(filetest.New(t, content)); got != url || err != nil {
			t.Errorf("%q: got %q, %v", content, got, err)
		}
	}
	for name, want := range map[string]string{
		filetest.New(t, " \n"):                           "empty",
		filetest.New(t, url+"\n"+url):                    "one line",
		filetest.New(t, strings.Repeat(url, maxURLFile)): "larger than",
		filetest.New(t, url+"\xe9"):                      "not UTF-8",
		url:                                              "got a URL",
	} {
		if _, err := ReadURLFile(name); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "sesame") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestSameLocation(t *testing.T) {
	t.Parallel()
	const url = "postgres://cartd@db/shop?search_path=cartd"
	for other, want := range map[string]bool{
		"postgresql://other@db:5432/shop?search_path=cartd":          true,
		"postgres://cartd@db/shop":                                   true, // the role may have that search_path
		"postgres://cartd@db/shop?search_path=public":                false,
		"postgres://cartd@db/shop?options=-c%20search_path%3Dpublic": false,
		"postgres://cartd@db/other?search_path=cartd":                false,
		"": false,
	} {
		if got := SameLocation(url, other); got != want {
			t.Errorf("%s: got %v", other, got)
		}
	}
}

// TestURLs checks that multiple hosts and IPv6 addresses are accepted, and that Address omits the credentials.
func TestURLs(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://cartd:sesame@db/carts":                           "db:5432/carts",
		"postgres://cartd:sesame@a,b:5433/carts":                     "a:5432,b:5433/carts",
		"postgres://cartd:sesame@[::1]/carts":                        "[::1]:5432/carts",
		"postgres://cartd:sesame@[fd00::1]:5433,[fd00::2],c/carts":   "[fd00::1]:5433,[fd00::2]:5432,c:5432/carts",
		"postgresql://cartd@/carts?host=a,fd00::2&port=1,2":          "a:1,[fd00::2]:2/carts",
		"postgres://cartd@/carts?host=/run/postgresql&port=5432":     "/run/postgresql:5432/carts",
		"postgres://cartd@a,b/carts?target_session_attrs=read-write": "a:5432,b:5432/carts",
	} {
		if err := CheckURL(url); err != nil {
			t.Errorf("%s: %v", url, err)
		}
		if got, err := Address(url); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", url, got, err, want)
		}
	}
}

// TestTargetSessionAttrs checks that target_session_attrs in the URL or the environment overrides the choice of
// server.
func TestTargetSessionAttrs(t *testing.T) {
	const url = "postgres://cartd@a,[fd00::2]/carts"
	wantPrimary := func(url string, opts Options, want bool) {
		t.Helper()
		config, err := parseURL(url)
		if err != nil {
			t.Fatal(err)
		}
		if got := opts.chooseServer(config.ConnConfig, forWriting); got != want {
			t.Errorf("%s: got %v, want %v", url, got, want)
		}
	}
	wantPrimary(url, Options{}, true)
	wantPrimary(url, Options{ReadOnly: true}, false)
	wantPrimary(url+"?target_session_attrs=any", Options{}, false)
	wantPrimary(url+"?target_session_attrs=standby", Options{}, false)
	t.Setenv("PGTARGETSESSIONATTRS", "any")
	wantPrimary(url, Options{}, false)
}
