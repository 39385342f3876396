//go:build e2e

package backup

import (
	"os"
	"strings"
	"testing"

	"cartd/internal/cli"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestRestoreWithoutATarget checks which restores may create ./cartd-data. It changes the working directory, so it is not parallel.
func TestRestoreWithoutATarget(t *testing.T) {
	server := pgtest.Start(t)
	copied, live, ledger := server.Database(t, "copied"), server.Database(t, "live"), server.Database(t, "ledger")
	for flag, url := range map[string]string{"--database-url": copied, "--ledger-url": ledger} {
		if code, _, stderr := harness.Cartd(t, "migrate", flag, url); code != 0 {
			t.Fatal(stderr)
		}
	}
	dir := t.TempDir()
	restoreWith(t, "--data-dir", dir, copied)
	file := mustBackUp(t, dir)

	const refusal, warning = "nothing was restored", "no store was named"
	for name, test := range map[string]struct {
		args      []string
		variable  string
		hadStore  bool
		code      int
		says      string
		wantStore bool
	}{
		"a database":                   {args: []string{copied}, code: 1, says: refusal},
		"a database's ledger":          {args: []string{"--ledger-only", copied}, code: 1, says: refusal},
		"only the ledger is named":     {args: []string{copied}, variable: "CARTD_LEDGER_URL=" + live, code: 1, says: refusal},
		"a file":                       {args: []string{file}, says: warning, wantStore: true},
		"the directory in a flag":      {args: []string{"--data-dir", "./cartd-data", copied}, wantStore: true},
		"the directory in a variable":  {args: []string{copied}, variable: "CARTD_DATA_DIR=./cartd-data", wantStore: true},
		"the directory has a store":    {args: []string{copied}, hadStore: true, wantStore: true},
		"the database in a variable":   {args: []string{copied}, variable: "CARTD_DATABASE_URL=" + live},
		"--ledger-only into a ledger":  {args: []string{"--ledger-only", "--ledger-url", live, copied}},
		"a source that has no carts":   {args: []string{"--ledger-url", live, ledger}},
		"a file into an existing shop": {args: []string{file}, hadStore: true, wantStore: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if test.hadStore {
				restoreWith(t, "--data-dir", "cartd-data", file)
			}

			var stdout, stderr strings.Builder
			code := cli.Run(t.Context(), append([]string{"restore"}, test.args...), []string{test.variable}, &stdout, &stderr)
			if code != test.code {
				t.Errorf("got exit code %d, want %d: %s%s", code, test.code, &stdout, &stderr)
			}
			for _, text := range []string{refusal, warning} {
				if strings.Contains(stderr.String(), text) != (text == test.says) {
					t.Errorf("got %q on standard error, want %q", &stderr, test.says)
				}
			}
			if _, err := os.Stat("cartd-data"); (err == nil) != test.wantStore {
				t.Errorf("./cartd-data exists: %t, want %t", err == nil, test.wantStore)
			}
		})
	}
}
