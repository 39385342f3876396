package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/store"
)

// TestUnreadableJournalFile checks that a read error does not pass for an empty file, which Open would overwrite.
func TestUnreadableJournalFile(t *testing.T) {
	_, err := readFiles(t.TempDir(), func(string) ([]byte, error) { return nil, syscall.EIO })
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want %v", err, syscall.EIO)
	}
}

// TestUnreadableJournalTable checks that a read error does not pass for the end of the table, which the next round replaces.
func TestUnreadableJournalTable(t *testing.T) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	exec(t, db, "CREATE TABLE batches (seq INTEGER PRIMARY KEY, bad); INSERT INTO batches (seq) VALUES (1), (2)")
	exec(t, db, fmt.Sprintf("CREATE VIEW journal (seq, batch, checksum) AS SELECT seq, x'%x', iif(bad, json('{' || seq), %d) FROM batches",
		noChanges, int64(xxhash.Sum64(noChanges))))

	for bad := range 3 { // there is no row 0
		exec(t, db, fmt.Sprintf("UPDATE batches SET bad = (seq = %d)", bad))
		_, _, err := make(folds).readTable(background, db)
		if failed := err != nil; failed != (bad > 0) {
			t.Errorf("with an error in row %d: got %v", bad, err)
		}
	}
}

// TestReplayOfRepeatedChanges replays a cart's first change and then any four, since retries and peers repeat and reorder them.
func TestReplayOfRepeatedChanges(t *testing.T) {
	b := newBasket()
	changes := []store.Change{b.add(t, "apples"), b.add(t, "pears"), b.remove(t, "apples"), b.add(t, "pears")}

	for n := range 1 << 8 {
		order := []int{0, n & 3, n >> 2 & 3, n >> 4 & 3, n >> 6}
		var f fold
		var committed []store.Change
		for _, i := range order {
			f.push(changes[i].Delta)
			committed = append(committed, changes[i])
		}

		got, _ := entry{deltas: f.deltas()}.applyTo(nil)
		if want := joined(committed); !same(got, want) {
			t.Fatalf("order %v: got %+v, want %+v", order, got, want)
		}
	}
}

// TestRepeatedCrashes restarts with each file active, and with two headers that have the same batch number.
func TestRepeatedCrashes(t *testing.T) {
	r := openRig(t)
	for step := range strings.FieldsSeq("commit round crash commit crash commit round commit crash commit round crash commit crash") {
		switch step {
		case "commit":
			r.must(step, r.commit(r.newCart().add(t, "apples")))
		case "round":
			r.must(step, r.store.round())
		case "crash":
			r.crash(killProcess)
			r.reopen()
		}
		r.check(step)
	}
}
