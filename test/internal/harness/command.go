package harness

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"cartd/gossip"
	"cartd/internal/cli"
	"cartd/internal/node"
	"cartd/internal/testutil/filetest"
)

// ServeConfig returns the configuration that serve derives from args.
func ServeConfig(t testing.TB, args ...string) node.Config {
	t.Helper()
	c, err := cli.ParseServeFlags(args, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// APIKey runs "cartd apikey", and returns the new key and its line for the API keys file.
func APIKey(t testing.TB, args ...string) (key, line string) {
	t.Helper()
	code, stdout, stderr := CartdWithInput(t, "", append([]string{"apikey"}, args...)...)
	key, line, _ = strings.Cut(stdout, "\n")
	if code != 0 || !strings.HasPrefix(key, "cartd_") || strings.Contains(line+stderr, key) || strings.Count(stdout, "\n") != 2 {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	return key, line
}

// Cartd runs a cartd command in this process, and returns its exit code and output.
func Cartd(t testing.TB, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = cli.Run(t.Context(), args, nil, &out, &err)
	return code, out.String(), err.String()
}

// RestoreCounts holds the numbers of carts that "cartd restore" reports, by outcome.
type RestoreCounts struct{ Changed, Unchanged, expired, Damaged, Erased int }

// MustRestore runs "cartd restore" with args, and ends the test unless it reports the counts in want.
func MustRestore(t *testing.T, want RestoreCounts, args ...string) {
	t.Helper()
	code, stdout, stderr := Cartd(t, append([]string{"restore"}, args...)...)
	if code != min(want.Damaged, 1) {
		t.Fatalf("restore: exit code %d, %s%s", code, stdout, stderr)
	}
	var got RestoreCounts
	for i, line := range strings.Split(strings.TrimSpace(stdout), "\n") {
		if counts := []*int{&got.Changed, &got.Unchanged, &got.expired, &got.Damaged, &got.Erased}; i > 0 && i <= len(counts) {
			var err error
			*counts[i-1], err = strconv.Atoi(strings.Fields(line)[0])
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if got != want {
		t.Fatalf("restore: got counts %+v, want %+v:\n%s%s", got, want, stdout, stderr)
	}
}

// NewKey writes a random key to a temporary file and returns its path.
func NewKey(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(gossip.GenerateKey().Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// CartdWithInput is like [Cartd], but also supplies standard input. If stdin is not empty, it replaces os.Stdin during
// the call.
func CartdWithInput(t testing.TB, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	if stdin != "" {
		in, err := os.Open(filetest.New(t, stdin))
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		saved := os.Stdin
		os.Stdin = in
		defer func() { os.Stdin = saved }()
	}
	var out, errs bytes.Buffer
	code = cli.Run(t.Context(), args, nil, &out, &errs)
	return code, out.String(), errs.String()
}

// Keygen runs "cartd keygen" and returns its output.
func Keygen(t *testing.T) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := cli.Run(t.Context(), []string{"keygen"}, nil, &stdout, &stderr); code != 0 || stderr.Len() > 0 {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	return stdout.String()
}
