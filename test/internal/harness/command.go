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

// APIKey runs cartd apikey.
func APIKey(t testing.TB, args ...string) (key, line string) {
	t.Helper()
	code, stdout, stderr := CartdWithInput(t, "", append([]string{"apikey"}, args...)...)
	key, line, _ = strings.Cut(stdout, "\n")
	if code != 0 || !strings.HasPrefix(key, "cartd_") || strings.Contains(line+stderr, key) || strings.Count(stdout, "\n") != 2 {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	return key, line
}

// Cartd runs a command and returns its exit code and what it printed.
func Cartd(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = cli.Run(t.Context(), args, nil, &out, &err)
	return code, out.String(), err.String()
}

// RestoreCounts is what restore tells of the carts.
type RestoreCounts struct{ Changed, Unchanged, expired, Damaged, Erased int }

// MustRestore restores with the given arguments and checks what became of the carts.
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
			if *counts[i-1], err = strconv.Atoi(strings.Fields(line)[0]); err != nil {
				t.Fatal(err)
			}
		}
	}
	if got != want {
		t.Fatalf("restore tells of %+v, not %+v:\n%s%s", got, want, stdout, stderr)
	}
}

// NewKey returns a file with a key.
func NewKey(t testing.TB) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(gossip.GenerateKey().Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// CartdWithInput runs a command of cartd.
func CartdWithInput(t testing.TB, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	if stdin != "" {
		in, err := os.Open(filetest.New(t, stdin))
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close()
		former := os.Stdin
		os.Stdin = in
		defer func() { os.Stdin = former }()
	}
	var out, errs bytes.Buffer
	code = cli.Run(t.Context(), args, nil, &out, &errs)
	return code, out.String(), errs.String()
}

// Keygen runs cartd keygen.
func Keygen(t *testing.T) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := cli.Run(t.Context(), []string{"keygen"}, nil, &stdout, &stderr); code != 0 || stderr.Len() > 0 {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	return stdout.String()
}
