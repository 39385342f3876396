package cli

import (
	"bytes"
	"context"
	"os"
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

// storeSettings returns a function that splits arguments or variables, and fills in $URL and $FILE.
func storeSettings(t *testing.T) func(string) []string {
	placeholders := strings.NewReplacer("$URL", secretURL, "$FILE", filetest.New(t, secretURL))
	return func(text string) []string { return strings.Fields(placeholders.Replace(text)) }
}

// wantRefusal checks that both serve and check exit with 2 and print want. The context is canceled, so that a node which
// wrongly starts also stops.
func wantRefusal(t *testing.T, args, environ []string, want string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	stop()

	for _, command := range [][]string{{"check"}, serveArgs()} {
		var out logBuffer
		code := Run(ctx, append(command, args...), environ, &out, &out)
		if got := out.String(); code != 2 || !strings.Contains(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%v %s %v: got exit code %d and %q, want 2 and %q", environ, command[0], args, code, got, want)
		}
	}
}

func TestDataDirMustNotHideADatabase(t *testing.T) {
	t.Chdir(t.TempDir())
	fields := storeSettings(t)
	for environ, hidden := range map[string]string{
		"CARTD_DATABASE_URL=$URL":                                     "CARTD_DATABASE_URL",
		"CARTD_DATABASE_URL_FILE=$FILE":                               "CARTD_DATABASE_URL_FILE",
		"CARTD_DATABASE_URL=$URL CARTD_DATABASE_FSYNC_ELSEWHERE=true": "CARTD_DATABASE_URL",
		"CARTD_DATABASE_URL=$URL CARTD_DATA_DIR=d":                    "CARTD_DATABASE_URL",
		"CARTD_PLATFORM_ENV=true DATABASE_URL=$URL":                   "DATABASE_URL",
	} {
		wantRefusal(t, fields("--data-dir d"), fields(environ), "unset "+hidden+"; to use PostgreSQL, replace the flag with CARTD_DATA_DIR")
	}
}

func TestStoreSettingsOfANode(t *testing.T) {
	fields := storeSettings(t)
	for _, test := range []struct {
		args, environ string
		dir           string // empty if none was set
		database      string
	}{
		{"--database-url $URL", "CARTD_DATA_DIR=d", "d", secretURL},
		{"--database-url-file $FILE", "CARTD_DATA_DIR=d", "d", secretURL},
		{"--database-url $URL", "CARTD_DATA_DIR=", "", secretURL},
		{"", "CARTD_DATABASE_URL=$URL CARTD_DATA_DIR=d", "d", secretURL},
		{"--data-dir d", "CARTD_DATA_DIR=e", "d", ""},
		{"--data-dir d", "CARTD_DATABASE_URL=", "d", ""},
		{"--data-dir d", "DATABASE_URL=$URL", "d", ""},
		{"--data-dir d", "CARTD_DATABASE_FSYNC_ELSEWHERE=true", "d", ""},
		{"--data-dir d", "CARTD_LEDGER_URL=$URL CARTD_DATABASE_FSYNC_ELSEWHERE=true", "d", ""},
		{"--data-dir d --database-url $URL", "CARTD_DATABASE_URL=$URL CARTD_DATA_DIR=e", "d", secretURL},
		{"--data-dir d --database-url $URL", "CARTD_DATABASE_URL_FILE=$FILE", "d", secretURL},
		{"--data-dir d --database-url-file $FILE --platform-env", "CARTD_DATABASE_URL=$URL DATABASE_URL=$URL", "d", secretURL},
		{"--platform-env", "CARTD_DATA_DIR=d DATABASE_URL=$URL", "d", secretURL},
	} {
		c, err := ParseServeFlags(fields(test.args), fields(test.environ))
		if !c.HasDataDir {
			c.DataDir = ""
		}
		if err != nil || c.DataDir != test.dir || c.DatabaseURL != test.database {
			t.Errorf("%s %s: got %q, %q and %v, want %q and %q", test.environ, test.args, c.DataDir, c.DatabaseURL, err, test.dir, test.database)
		}
	}

	c := mustConfig(t, "--data-dir d --database-url "+secretURL, "CARTD_DATABASE_FSYNC_ELSEWHERE=true")
	if !c.FsyncElsewhere {
		t.Error("--data-dir hides CARTD_DATABASE_FSYNC_ELSEWHERE from a node with a database")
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

func TestDirectoryOfADatabaseIsRefused(t *testing.T) {
	dir := t.TempDir()
	const fingerprint = `{"rows":[{"id":"AAAAAAAAAAAAAAAAAAAAAQ==","revision":1}]}`
	if err := os.WriteFile(filepath.Join(dir, "cartd-database.json"), []byte(fingerprint), 0o600); err != nil {
		t.Fatal(err)
	}

	wantRefusal(t, []string{"--data-dir", dir}, nil, "run cartd restore --data-dir "+dir)
}
