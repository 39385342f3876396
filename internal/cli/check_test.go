package cli

import (
	"cmp"
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
)

func TestCheckRefusesWhatServeDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("junk", []byte("junk\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const hooks = "--webhook-url http://127.0.0.1:1 --webhook-secret-file "
	for _, test := range []struct {
		args, variable string
		says           string
		serveCode      int // where it is not 2
	}{
		{args: "--lisen :80", says: "did you mean --listen?"},
		{args: "--listen here", says: "--listen"},
		{args: "--memory 1KiB", says: "less than 1MiB"},
		{args: "--dev --rate-limit 5", says: "contradict"},
		{args: "--join 127.0.0.1:1", says: "needs a key"},
		{args: "--tolerate 3 --cluster-key-file " + newKey(t), says: "--tolerate"},
		{args: "--otlp-endpoint collector", says: "--otlp-endpoint"},
		{args: "--database-url mysql://127.0.0.1:1", says: "--database-url"},
		{args: "--database-url postgres://127.0.0.1:1/x?sslmode=verify-full&sslrootcert=missing", says: "--database-url"},
		{args: "--cluster-key-file missing", says: "--cluster-key-file"},
		{args: "--cluster-key-file junk", says: "--cluster-key-file"},
		{args: "--api-keys-file junk", says: "--api-keys-file"},
		{args: "--tls-cert junk --tls-key junk", says: "--tls-cert"},
		{args: "--products missing", says: "--products"},
		{args: "--catalog junk", says: "--catalog"},
		{args: "--customer-key-file junk", says: "--customer-key-file"},
		{args: "--customer-key-file " + filetest.New(t, keygen(t)+keygen(t)), says: "a customer key is one"},
		{args: "--jwks junk", says: "needs --jwt-issuer"},
		{args: "--jwt-issuer a", says: "need --jwks"},
		{args: "--jwks junk --jwt-secret-file junk", says: "contradict"},
		{args: "--jwt-issuer a --jwt-audience b --jwks junk", says: "not a JWK Set"},
		{args: "--jwt-issuer a --jwt-audience b --jwks ftp://127.0.0.1:1", says: "--jwks is not a URL"},
		{args: "--jwt-issuer a --jwt-audience b --jwt-secret-file junk", says: "fewer than 32"},
		{args: "--jwt-issuer a --jwt-audience b --jwks http://127.0.0.1:1 --cluster-key-file " + newKey(t), says: "need --customer-key-file"},
		{args: "--ledger-url=", says: "--ledger-url"},
		{args: "--checkout-ttl 0", says: "--checkout-ttl"},
		{args: "--ledger-timeout 0", says: "--ledger-timeout"},
		{args: "--ledger-timeout 1m", says: "--ledger-timeout"},
		{args: "--abandoned-after -1h", says: "--abandoned-after"},
		{args: "--webhook-url http://127.0.0.1:1", says: "need each other"},
		{args: "--webhook-url ftp://127.0.0.1:1 --webhook-secret-file junk", says: "--webhook-url is"},
		{args: hooks + filetest.New(t, "whsec_c2hvcnQ="), says: "24"},
		{args: hooks + filetest.New(t, "whsec_"+keygen(t)) + " --cluster-key-file " + newKey(t), says: "needs --ledger-url"},
		{args: "--durability always", says: "--durability"},
		{args: "--durability regions=2", says: "--wan-listen"},
		{args: "--database-lag -1s", says: "--database-lag"},
		{args: "--data-dir junk", says: "not a directory", serveCode: 1},
		{args: "--data-dir junk/below", says: "not a directory", serveCode: 1},
		{variable: "CARTD_PRODUCTS=junk", says: "--products"},
		{variable: "CARTD_MEMORY=lots", says: "CARTD_MEMORY"},
		{variable: "CARTD_REGOIN=eu", says: "did you mean CARTD_REGION?"},
	} {
		said := func(command string, want int) string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var out strings.Builder
			environ := []string{test.variable, "CARTD_LISTEN=127.0.0.1:0", "CARTD_ADMIN_LISTEN=127.0.0.1:0"}
			if code := Run(ctx, strings.Fields(command+" "+test.args), environ, &out, &out); code != want {
				t.Errorf("%s %s %s: exit code %d", test.variable, command, test.args, code)
			}
			return out.String()
		}
		if check, serve := said("check", 2), said("serve", cmp.Or(test.serveCode, 2)); check != serve || !strings.Contains(check, test.says) {
			t.Errorf("%s%s:\ncheck: %sserve: %s", test.variable, test.args, check, serve)
		}
	}
}

func TestCheckTouchesNothing(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir, address := t.TempDir(), taken.Addr().String()
	environ := []string{"CARTD_DATA_DIR=" + filepath.Join(dir, "data"), "CARTD_CLUSTER_KEY_FILE=" + newKey(t)}
	for _, flag := range []string{"--listen", "--admin-listen", "--gossip-listen", "--link-listen"} {
		checked(t, []string{flag, address}, environ)
	}
	checked(t, []string{"--database-url", "postgres://" + address + "/silent"}, nil)
	if made, err := os.ReadDir(dir); err != nil || len(made) > 0 {
		t.Errorf("it made %v (%v)", made, err)
	}
}

// checked requires "cartd check" to accept the arguments and variables.
func checked(t *testing.T, args, environ []string) {
	t.Helper()
	var out strings.Builder
	if code := Run(t.Context(), append([]string{"check"}, args...), environ, &out, &out); code != 0 {
		t.Fatalf("cartd check %s: exit code %d: %s", args, code, &out)
	}
}
