package database

import (
	"maps"
	"net/netip"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/testutil/filetest"
)

var proxyAddress = netip.MustParseAddrPort("127.0.0.1:7000")

func mustParse(t *testing.T, url string) *Server {
	t.Helper()
	s, err := ParseServer(url)
	if err != nil {
		t.Fatalf("%s: %v", url, err)
	}
	return s
}

func TestNodeURL(t *testing.T) {
	t.Setenv("PGDATABASE", "shop")
	passfile := filetest.New(t, "db.example:5432:shop:me:from?a/file\n")

	for _, test := range []struct {
		url, password, dialed string
		parameters            map[string]string // besides search_path and hostaddr
	}{
		{url: "postgres://me:s3cret@db.example/shop", password: "s3cret", dialed: "db.example:5432"},
		{url: "postgresql://me:a%2Fb%40c%20d+e?f@db.example:6000", password: "a/b@c d+e?f", dialed: "db.example:6000"},
		{url: "postgres://me@db.example/shop?passfile=" + passfile, password: "from?a/file", dialed: "db.example:5432"},
		{url: "postgres:///x?host=db.example&port=6000&user=me&password=s3cret&dbname=shop", password: "s3cret", dialed: "db.example:6000"},
		{url: "postgres://me:s3cret@db.example/x?db%6Eame=shop&database=shop&search_path=carts", password: "s3cret", dialed: "db.example:5432"},
		{url: "postgres://me:s3cret@db.example/shop?hostaddr=::1", password: "s3cret", dialed: "[::1]:5432"},
		{
			url: "postgres://me:s3cret@db.example/shop?options=-c%20search_path%3Dcarts", password: "s3cret", dialed: "db.example:5432",
			parameters: map[string]string{"options": "-c search_path=carts"},
		},
	} {
		s := mustParse(t, test.url)
		if s.address != test.dialed {
			t.Errorf("%s: the proxy dials %s, want %s", test.url, s.address, test.dialed)
		}

		got, err := pgconn.ParseConfig(s.nodeURL("own", proxyAddress))
		if err != nil {
			t.Fatalf("%s: %v", test.url, err)
		}
		if got.Database != "own" || got.Host != "db.example" || got.Port != proxyAddress.Port() || got.User != "me" || got.Password != test.password {
			t.Errorf("%s: a node connects as %s:%s to %s:%d/%s", test.url, got.User, got.Password, got.Host, got.Port, got.Database)
		}

		want := map[string]string{"search_path": "public", "hostaddr": "127.0.0.1"}
		maps.Copy(want, test.parameters)
		if !maps.Equal(got.RuntimeParams, want) {
			t.Errorf("%s: a node has the parameters %v, want %v", test.url, got.RuntimeParams, want)
		}
	}
}

func TestCommandsHaveNoSecrets(t *testing.T) {
	s := mustParse(t, "postgres://o'neil:s3cret@[::1]:6000/it's?password=s3cret&sslpassword=s3cret&sslmode=require&options=s3cret")
	const want = `psql 'postgres://o%27neil@[::1]:6000/it%27s?sslmode=require' -c 'DROP DATABASE a' -c 'DROP DATABASE b'`
	if got := s.DropCommand([]string{"a", "b"}); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestUnsupportedURLs(t *testing.T) {
	for url, want := range map[string]string{
		"":                                         "not a URL",
		"host=db.example password=s3cret":          "not a URL",
		"postgres://me:s3cret/x@db.example/shop":   "not a URL",
		"postgres://me:s3cret@a.example,b/shop":    "several servers",
		"postgres://me:s3cret@/shop?host=/run/pg":  "Unix socket",
		"postgres://me:s3cret@a/shop?sslmode=good": "sslmode must be",
	} {
		_, err := ParseServer(url)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v, want %q and no password", url, err, want)
		}
	}
}
