package pgtest

import (
	"errors"
	"fmt"
	"os"

	"cartd/internal/testutil"
)

// AnnounceSkip prints a notice on the terminal if a suite will be skipped because there is no PostgreSQL. The go command hides
// the output of a passing package without -v, so the skip would otherwise go unnoticed.
func AnnounceSkip(suite string) {
	if _, err := binaries(); !errors.Is(err, ErrNoBinaries) || os.Getenv("DATABASE_URL") != "" || testutil.Long() {
		return
	}
	notice := fmt.Sprintf("skipping the PostgreSQL tests of %s: %v\n", suite, ErrNoBinaries)
	terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		fmt.Print(notice)
		return
	}
	_, _ = terminal.WriteString(notice) // each skipped test also reports the reason
	_ = terminal.Close()
}
