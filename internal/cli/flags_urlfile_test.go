package cli

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"cartd/internal/testutil/filetest"
)

func TestURLFileSettings(t *testing.T) {
	t.Parallel()
	const inFile, other = "postgres://cartd:sesame@db/file", "postgres://cartd:sesame@db/other"
	file := filetest.New(t, inFile+"\n")
	for name, test := range map[string]struct {
		args, environ   []string
		url, file, fail string
	}{
		"flag":               {args: []string{"--database-url-file", file}, url: inFile, file: file},
		"variable":           {environ: []string{"CARTD_DATABASE_URL_FILE=" + file}, url: inFile, file: file},
		"file over variable": {args: []string{"--database-url-file", file}, environ: []string{"CARTD_DATABASE_URL=" + other}, url: inFile, file: file},
		"URL over variable":  {args: []string{"--database-url", other}, environ: []string{"CARTD_DATABASE_URL_FILE=none"}, url: other},
		"beside --data-dir":  {args: []string{"--data-dir", "x"}, environ: []string{"CARTD_DATABASE_URL_FILE=none"}, fail: "selects SQLite"},
		"platform":           {args: []string{"--platform-env"}, environ: []string{"CARTD_DATABASE_URL_FILE=" + file, "DATABASE_URL=" + other}, url: inFile, file: file},
		"both":               {environ: []string{"CARTD_DATABASE_URL_FILE=" + file, "CARTD_DATABASE_URL=" + other}, fail: "contradict"},
		"empty name":         {environ: []string{"CARTD_LEDGER_URL_FILE="}, fail: "--ledger-url-file must not be empty"},
		"missing":            {args: []string{"--database-url-file", "none"}, fail: "--database-url-file: open none"},
		"URL as the name":    {args: []string{"--database-url-file", other}, fail: "got a URL"},
		"only a password":    {args: []string{"--ledger-url-file", filetest.New(t, "sesame")}, fail: "is not a URL"},
		"missing CA":         {args: []string{"--ledger-url", other + "?sslrootcert=ca.pem"}, fail: "--ledger-url is unusable: cannot read sslrootcert: open ca.pem"},
	} {
		c, err := ParseServeFlags(test.args, test.environ)
		if text := fmt.Sprint(err); (err != nil) != (test.fail != "") || !strings.Contains(text, test.fail) || strings.Contains(text, "sesame") ||
			c.DatabaseURL != test.url || c.DatabaseURLFile != test.file {
			t.Errorf("%s: got %q from %q, %v", name, c.DatabaseURL, c.DatabaseURLFile, err)
		}
	}
	c, err := ParseServeFlags([]string{"--data-dir", "x"}, []string{"CARTD_LEDGER_URL_FILE=" + file, "CARTD_DATABASE_FSYNC_ELSEWHERE=true"})
	if err != nil || c.Checkout.LedgerURL != inFile || c.Checkout.LedgerURLFile != file || !c.FsyncElsewhere {
		t.Errorf("got the ledger %q from %q, %v", c.Checkout.LedgerURL, c.Checkout.LedgerURLFile, err)
	}
}

// TestCommandsReadURLFile checks that the commands other than serve take the database from a file too.
func TestCommandsReadURLFile(t *testing.T) {
	t.Parallel()
	file := filetest.New(t, passwordServer(t, new(pgproto3.AuthenticationCleartextPassword)))
	for _, args := range [][]string{{"migrate"}, {"database", "accept"}, {"webhooks", "list"}, {"webhooks", "resend", "x"}, {"restore", emptyBackup(t)}} {
		var out bytes.Buffer
		if code := Run(t.Context(), args, []string{"CARTD_DATABASE_URL_FILE=" + file}, &out, &out); code != 1 || !strings.Contains(out.String(), "28P01") {
			t.Errorf("%q did not reach the database: exit code %d: %s", args, code, &out)
		}
	}
	if code, _, stderr := cartd(t, "backup", "--database-url-file", file, filepath.Join(t.TempDir(), "x")); code != 2 || !strings.Contains(stderr, "pg_dump") {
		t.Errorf("backup: exit code %d: %s", code, stderr)
	}
}
