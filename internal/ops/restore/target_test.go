package restore

import (
	"fmt"
	"log/slog"
	"os"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := pgtest.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// Nothing trims the log of a database whose nodes keep none.
func TestTargetLogsOnlyForReaders(t *testing.T) {
	url := pgtest.New(t)
	db, _, err := Target{DatabaseURL: url}.OpenDatabase(t.Context(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const logRows = "fragments WHERE length(id) = 23"
	// addedRows saves a cart, and returns how many rows that adds to the log.
	addedRows := func() int {
		before, err := pgtest.Count(url, logRows)
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Commit(t.Context(), []store.Change{{ID: rules.NewID(), State: &crdt.State{Erased: true}}}); err != nil {
			t.Fatal(err)
		}
		after, err := pgtest.Count(url, logRows)
		if err != nil {
			t.Fatal(err)
		}
		return after - before
	}
	if n := addedRows(); n != 0 {
		t.Errorf("logged %d rows without a reader", n)
	}
	if _, err := db.Changes(t.Context(), nil, 1); err != nil {
		t.Fatal(err)
	}
	if addedRows() == 0 {
		t.Error("logged nothing for a reader")
	}
}
