package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

const secretURL = "postgres://cartd:sesame@127.0.0.1:1/db"

var ignoredWarning = regexp.MustCompile(`(\w+) is ignored`)

// ignoredIn returns the variables that the output reports as ignored.
func ignoredIn(output string) (names []string) {
	for _, m := range ignoredWarning.FindAllStringSubmatch(output, -1) {
		names = append(names, m[1])
	}
	return names
}

func TestCheckNamesIgnoredVariables(t *testing.T) {
	urlFile := filetest.New(t, secretURL)
	placeholders := strings.NewReplacer("$URL", secretURL, "$FILE", urlFile)
	for _, test := range []struct{ args, environ, want string }{
		{"--data-dir d", "CARTD_DATABASE_URL=$URL", "CARTD_DATABASE_URL"},
		{"--data-dir d", "CARTD_DATABASE_URL_FILE=$FILE", "CARTD_DATABASE_URL_FILE"},
		{"--data-dir d", "CARTD_DATABASE_URL=$URL CARTD_DATABASE_FSYNC_ELSEWHERE=true", "CARTD_DATABASE_FSYNC_ELSEWHERE CARTD_DATABASE_URL"},
		{"--data-dir d --platform-env", "DATABASE_URL=$URL", "DATABASE_URL"},
		{"--data-dir d", "CARTD_PLATFORM_ENV=true CARTD_DATABASE_URL=$URL DATABASE_URL=$URL", "CARTD_DATABASE_URL DATABASE_URL"},
		{"--database-url $URL", "CARTD_DATA_DIR=d", "CARTD_DATA_DIR"},
		{"--database-url-file $FILE", "CARTD_DATA_DIR=d", "CARTD_DATA_DIR"},

		// These settings have the effect that an operator expects.
		{"", "CARTD_DATABASE_URL=$URL CARTD_DATA_DIR=d", ""},
		{"--data-dir d", "CARTD_DATA_DIR=e", ""},
		{"--data-dir d", "CARTD_DATABASE_URL=", ""},
		{"--data-dir d", "DATABASE_URL=$URL", ""},
		{"--data-dir d", "CARTD_LEDGER_URL=$URL CARTD_DATABASE_FSYNC_ELSEWHERE=true", ""},
		{"--data-dir d --database-url $URL", "CARTD_DATABASE_URL=$URL CARTD_DATA_DIR=e", ""},
		{"--data-dir d --database-url $URL", "CARTD_DATABASE_URL_FILE=$FILE", ""},
		{"--data-dir d --database-url-file $FILE --platform-env", "CARTD_DATABASE_URL=$URL DATABASE_URL=$URL", ""},
		{"--platform-env", "CARTD_DATA_DIR=d DATABASE_URL=$URL", ""},
	} {
		var stdout, stderr bytes.Buffer
		args := strings.Fields(placeholders.Replace("check " + test.args))
		code := Run(t.Context(), args, strings.Fields(placeholders.Replace(test.environ)), &stdout, &stderr)

		if code != 0 || stdout.String() != "ok\n" {
			t.Errorf("%s check %s: exit code %d: %s%s", test.environ, test.args, code, &stdout, &stderr)
		}
		if got := strings.Join(ignoredIn(stderr.String()), " "); got != test.want {
			t.Errorf("%s check %s: got warnings for %q, want %q", test.environ, test.args, got, test.want)
		}
		if strings.Contains(stderr.String(), "sesame") {
			t.Errorf("%s check %s printed the password: %s", test.environ, test.args, &stderr)
		}
	}
}

func TestStoreCommandsNameIgnoredVariables(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "missing")
	for _, command := range [][]string{
		{"backup", file},
		{"restore", file},
		{"database", "accept"},
		{"vacuum"},
		{"check", "--durability", "zones=2"}, // fails only because the database is ignored
		{"serve", "--durability", "zones=2"},
	} {
		var stdout, stderr bytes.Buffer
		environ := []string{"CARTD_DATABASE_URL=" + secretURL, "CARTD_PLATFORM_ENV=true", "DATABASE_URL=" + secretURL}
		Run(t.Context(), append(command, "--data-dir", dir), environ, &stdout, &stderr)

		if got, want := ignoredIn(stderr.String()), []string{"CARTD_DATABASE_URL", "DATABASE_URL"}; !slices.Equal(got, want) {
			t.Errorf("%s: got warnings for %q, want %q: %s", command[0], got, want, &stderr)
		}
		if output := stdout.String() + stderr.String(); strings.Contains(output, "sesame") {
			t.Errorf("%s printed the password: %s", command[0], output)
		}
	}
}

func TestServeLogsIgnoredVariables(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	var out logBuffer
	Run(ctx, append(serveArgs(), "--platform-env", "--data-dir", t.TempDir()), []string{"DATABASE_URL=" + secretURL}, &out, &out)

	var warnings string
	for line := range strings.Lines(out.String()) {
		var entry struct{ Level, Msg, Why string }
		if err := json.Unmarshal([]byte(line), &entry); err != nil {
			t.Errorf("the log has a line that is not JSON: %s", line)
		}
		if entry.Level == "WARN" {
			warnings += entry.Msg + ": " + entry.Why + "\n"
		}
	}

	for _, want := range []string{"DATABASE_URL is ignored", "set CARTD_DATA_DIR instead", "the next deploy loses them"} {
		if !strings.Contains(warnings, want) {
			t.Errorf("no warning says %q:\n%s", want, warnings)
		}
	}
	for _, unwanted := range []string{"is not set", "sesame"} {
		if strings.Contains(out.String(), unwanted) {
			t.Errorf("the log says %q:\n%s", unwanted, &out)
		}
	}
}
