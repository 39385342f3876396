package pgtest

import (
	"os"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestSettingsOfAnotherProjectAreIgnored(t *testing.T) {
	const ownURL = "postgres://127.0.0.1/for_tests"

	// The variables must be set before the process starts.
	if os.Getenv(urlVariable) != ownURL {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), urlVariable+"="+ownURL, "DATABASE_URL=postgres://127.0.0.1/other", "PGPORT=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}

	url, err := serverURL()
	if url != ownURL || err != nil {
		t.Fatalf("got the server %q and error %v, want %q", url, err, ownURL)
	}

	config, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	if config.Port != Port {
		t.Errorf("got port %d, want the default", config.Port)
	}
}
