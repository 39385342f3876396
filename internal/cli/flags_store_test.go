package cli

import (
	"bytes"
	"strings"
	"testing"
)

// TestDatabaseSettings checks that contradictory or unusable database settings are rejected without printing the
// password.
func TestDatabaseSettings(t *testing.T) {
	const url = "postgres://cartd:sesame@127.0.0.1:1/db"
	for name, test := range map[string]struct {
		args, environ []string
		code          int
		wantText      string
	}{
		"restore with two stores":                 {[]string{"restore", "--database-url", url, "--data-dir", "x", "y"}, nil, 2, "contradict"},
		"both flags":                              {[]string{"serve", "--database-url", url, "--data-dir", "x", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, nil, 1, "postgres: open"},
		"a flag and a variable":                   {[]string{"serve", "--database-url", url, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, []string{"CARTD_DATA_DIR=x"}, 1, "postgres: open"},
		"empty":                                   {[]string{"serve"}, []string{"CARTD_DATABASE_URL="}, 2, "--database-url is not a URL"},
		"no PostgreSQL":                           {[]string{"serve", "--database-url", "mysql://cartd:sesame@127.0.0.1/db"}, nil, 2, "--database-url is not a URL"},
		"malformed":                               {[]string{"serve", "--database-url", "postgres://cartd:sesame@127.0.0.1:x/db"}, nil, 2, "--database-url is not a URL"},
		"unreachable database":                    {[]string{"serve", "--database-url", url, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, nil, 1, "postgres: open"},
		"fsync flag with SQLite":                  {[]string{"serve", "--database-fsync-elsewhere"}, nil, 2, "needs --database-url"},
		"fsync flag in a restore into SQLite":     {[]string{"restore", "--database-fsync-elsewhere", "x"}, nil, 2, "needs --database-url"},
		"--data-dir overrides the fsync variable": {[]string{"restore", "--data-dir", "x/y/z", "x"}, []string{"CARTD_DATABASE_URL=" + url, "CARTD_DATABASE_FSYNC_ELSEWHERE=true"}, 1, "x: no such file"},
		"migrate without a database":              {[]string{"migrate"}, nil, 2, "needs --database-url"},
		"migrate an unreachable database":         {[]string{"migrate", "--database-url", url}, nil, 1, "postgres: migrate"},
		"misspelled":                              {[]string{"migrate"}, []string{"CARTD_DATABSE_URL=" + url}, 2, "unknown CARTD_DATABSE_URL; did you mean CARTD_DATABASE_URL?"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), test.args, test.environ, &out, &out)
		if code != test.code || !strings.Contains(out.String(), test.wantText) || strings.Contains(out.String(), "sesame") {
			t.Errorf("%s: exit code %d: %s", name, code, &out)
		}
	}
}
