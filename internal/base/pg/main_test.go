package pg

import (
	"context"
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	pgtest.RaiseParallelism()
	pgtest.AnnounceSkip("internal/base/pg")
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if err := pgtest.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		os.Exit(code)
	}))
}

var background = context.Background()

func execute(t *testing.T, url, statement string) {
	t.Helper()
	if err := pgtest.Exec(url, statement); err != nil {
		t.Fatal(err)
	}
}
