package cli

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/spf13/pflag"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// apikey runs cartd apikey, and returns the new key and its line for the API keys file.
func apikey(t testing.TB, args ...string) (key, line string) {
	t.Helper()
	code, stdout, stderr := runWithInput(t, "", append([]string{"apikey"}, args...)...)
	key, line, _ = strings.Cut(stdout, "\n")
	if code != 0 || !strings.HasPrefix(key, "cartd_") || strings.Contains(line+stderr, key) || strings.Count(stdout, "\n") != 2 {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	return key, line
}

// cartd runs a command, and returns its exit code and output.
func cartd(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = Run(t.Context(), args, nil, &out, &err)
	return code, out.String(), err.String()
}

// mustBackUp backs up a data directory to a new file.
func mustBackUp(t *testing.T, dir string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "cartd.backup")
	if code, stdout, stderr := cartd(t, "backup", "--data-dir", dir, file); code != 0 || !strings.HasPrefix(stdout, file+": ") {
		t.Fatalf("backup: exit code %d, %s%s", code, stdout, stderr)
	}
	return file
}

// newKeyFile writes a new cluster key to a temporary file and returns its path.
func newKeyFile(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(gossip.GenerateKey().Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// newLogin returns a JWK Set, and an Authorization header with a customer's JWT that the set verifies.
func newLogin(t *testing.T) (jwks, authorization string) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	claims := jwt.MapClaims{"iss": "login", "aud": "carts", "sub": "anna", "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(private)
	if err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","x":%q}`, base64.RawURLEncoding.EncodeToString(public))
	return "{\"keys\":[\n" + key + "\n]}\n", "Bearer " + token
}

// mustParse parses and validates arguments of serve.
func mustParse(t testing.TB, args ...string) config {
	t.Helper()
	var c config
	f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	if err := c.check(f.Changed); err != nil {
		t.Fatal(err)
	}
	return c
}

// logBuffer collects log output. It is safe for concurrent use.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// serveArgs returns the arguments that run a development node on free loopback ports.
func serveArgs() []string {
	return []string{"serve", "--dev", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}
}

// runWithInput runs a command with the given standard input, and returns its exit code and output.
func runWithInput(t testing.TB, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = runWithStreams(t.Context(), args, nil, strings.NewReader(stdin), &out, &errs)
	return code, out.String(), errs.String()
}

// fakeAdmin starts a fake admin listener that responds to every request with the current value of doc.
func fakeAdmin(t *testing.T, doc *status.Document) (address string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(doc)
	}))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

// keygen runs cartd keygen and returns its output.
func keygen(t *testing.T) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := Run(t.Context(), []string{"keygen"}, nil, &stdout, &stderr); code != 0 || stderr.Len() > 0 {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	return stdout.String()
}
