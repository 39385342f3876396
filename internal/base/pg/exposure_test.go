package pg

import (
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

func TestUnverified(t *testing.T) {
	t.Parallel()
	ownCA, _ := filetest.WriteCertificate(t, t.TempDir(), "ca")
	for url, want := range map[string]string{
		"db/cartd":                                        "",
		"db/cartd?sslmode=prefer":                         "db:5432",
		"db/cartd?sslmode=disable":                        "db:5432",
		"db/cartd?sslmode=allow":                          "db:5432",
		"db/cartd?sslmode=require":                        "db:5432",
		"db/cartd?sslmode=verify-ca":                      "",
		"db/cartd?sslmode=verify-ca&sslrootcert=" + ownCA: "",
		"db/cartd?sslmode=require&sslrootcert=" + ownCA:   "",
		"db/cartd?sslrootcert=system":                     "",
		"a,b/cartd?sslmode=verify-full":                   "",
		"a:1,b:2/cartd?sslmode=prefer":                    "a:1 b:2",
		"127.0.0.1/cartd":                                 "127.0.0.1:5432",
		"[::1]:1/cartd?sslmode=disable":                   "",
		"localhost,db/cartd?sslmode=disable":              "db:5432",
		"/cartd?host=/run/postgresql":                     "",
	} {
		config, err := parseURL("postgres://" + url)
		if err != nil {
			t.Fatal(url, err)
		}
		if got := strings.Join(unverifiedServers(&config.ConnConfig.Config), " "); got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}
