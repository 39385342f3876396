package pg

import (
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

// attempts describes the protection of each connection attempt of a URL.
func attempts(t *testing.T, url string) string {
	t.Helper()
	config, err := parseURL(url)
	if err != nil {
		t.Fatal(err)
	}

	var all []string
	for _, target := range targets(&config.ConnConfig.Config) {
		switch c := target.TLSConfig; {
		case c == nil:
			all = append(all, "plain")
		case !c.InsecureSkipVerify:
			all = append(all, "verify:"+c.ServerName)
		case c.VerifyPeerCertificate != nil:
			all = append(all, "issuer")
		default:
			all = append(all, "encrypt")
		}
	}
	return strings.Join(all, " ")
}

func TestDefaultSSLMode(t *testing.T) {
	ca, _ := filetest.WriteCertificate(t, t.TempDir(), "ca")
	t.Setenv("PGSERVICEFILE", filetest.New(t, "[stated]\nhost=db\nsslmode=prefer\n[unstated]\nhost=db\n"))

	for _, test := range []struct{ url, variable, want string }{
		{url: "db/cartd", want: "verify:db"},
		{url: "10.0.0.7/cartd", want: "verify:10.0.0.7"},
		{url: "a,b:5433/cartd", want: "verify:a verify:b"},
		{url: "db/cartd?sslrootcert=" + ca, want: "verify:db"},
		{url: "db/cartd?sslsni=0", want: "verify:db"},
		{url: "db/cartd?sslnegotiation=direct", want: "verify:db"},
		{url: "db/cartd?sslmode=", variable: "disable", want: "verify:db"},
		{url: "me:a?sslmode=disable@db/cartd", want: "verify:db"},
		{url: "/cartd?service=unstated", want: "verify:db"},
		{url: "localhost.example/cartd", want: "verify:localhost.example"},
		{url: "db/cartd?hostaddr=127.0.0.1", want: "verify:db"},
		{url: "localhost/cartd?hostaddr=10.0.0.7", want: "verify:localhost"},

		{url: "localhost/cartd", want: "encrypt plain"},
		{url: "LocalHost/cartd", want: "encrypt plain"},
		{url: "127.1.2.3/cartd", want: "encrypt plain"},
		{url: "[::1]/cartd", want: "encrypt plain"},
		{url: "localhost/cartd?hostaddr=::1", want: "encrypt plain"},
		{url: "/cartd?host=/cloudsql/shop:europe-west1:db", want: "plain"},
		{url: "localhost,db/cartd", want: "encrypt plain verify:db"},
		{url: "localhost:1,localhost:2/cartd?hostaddr=,10.0.0.7", want: "verify:localhost verify:localhost"},
		{url: "/cartd?host=/sockets,db", want: "plain verify:db"},

		{url: "db/cartd?sslmode=disable", want: "plain"},
		{url: "db/cartd?sslmode=allow", want: "plain encrypt"},
		{url: "db/cartd?sslmode=prefer", want: "encrypt plain"},
		{url: "db/cartd?sslmode=require", want: "encrypt"},
		{url: "db/cartd?ssl=true", want: "encrypt"},
		{url: "db/cartd?sslmode=verify-ca&sslrootcert=" + ca, want: "issuer"},
		{url: "/cartd?service=stated", want: "encrypt plain"},
		{url: "db/cartd", variable: "prefer", want: "encrypt plain"},
		{url: "db/cartd?sslmode=verify-full", variable: "disable", want: "verify:db"},
	} {
		t.Setenv("PGSSLMODE", test.variable)
		if got := attempts(t, "postgres://"+test.url); got != test.want {
			t.Errorf("%s with PGSSLMODE=%s: got %q, want %q", test.url, test.variable, got, test.want)
		}
	}
}

func TestSystemRootsOverrideNoStatedMode(t *testing.T) {
	t.Setenv("PGSSLROOTCERT", "system")
	for _, mode := range []string{"disable", "allow", "prefer"} {
		err := CheckURL("postgres://db/cartd?sslmode=" + mode)
		if err == nil || !strings.Contains(err.Error(), "sslmode="+mode+" contradicts sslrootcert=system") {
			t.Errorf("%s: got %v", mode, err)
		}
	}

	for url, want := range map[string]string{
		"db/cartd":                              "verify:db",
		"db/cartd?sslmode=verify-full":          "verify:db",
		"db/cartd?sslmode=require":              "verify:db",
		"db/cartd?sslmode=disable&sslrootcert=": "plain",
		"/cartd?host=/sockets&sslmode=disable":  "plain",
	} {
		if got := attempts(t, "postgres://"+url); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}
