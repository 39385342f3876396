package sqlite

import (
	"errors"
	"testing"

	"cartd/cart/store"
	"cartd/crdt"
)

// TestCommitDuringClose checks that no commit is acknowledged during the last round, after which Close deletes the journal.
func TestCommitDuringClose(t *testing.T) {
	r := openRig(t)
	s, b := r.store, r.newCart()
	r.must("commit", r.commit(b.add(t, "apples")))

	var err error
	r.faults.beforeCommit = func() { err = s.Commit(background, []store.Change{b.add(t, "pears")}) }
	r.must("close", r.close())
	if !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want %v", err, ErrClosed)
	}
}

// TestRoundStopsWhenStoreFails checks that a round does not release the journal once the disk's syncs cannot be trusted.
func TestRoundStopsWhenStoreFails(t *testing.T) {
	r := openRig(t)
	b := r.newCart()
	r.must("commit", r.commit(b.add(t, "apples")))

	r.store.replaceJournal(func(f file) file { return unsyncedFile{f} })
	r.faults.beforeCommit = func() { _ = r.commit(b.add(t, "pears")) } // the round returns the same error
	err := r.store.round()
	if kept := r.store.Stats().JournalBatches; err == nil || kept != 1 {
		t.Errorf("the round returned %v and kept %d batches, want an error and 1", err, kept)
	}
}

// TestRoundOfSeveralTransactions checks that a round carries the gaps of all its transactions, and keeps concurrent deltas.
func TestRoundOfSeveralTransactions(t *testing.T) {
	r := openRig(t)
	var carts []*basket
	var withheld []store.Change
	for range rowsPerTransaction + 2 {
		b := r.newCart()
		carts = append(carts, b)
		r.must("commit", r.commit(deltaOnly(b.add(t, "apples"))))
	}

	for _, b := range []*basket{carts[0], carts[rowsPerTransaction]} {
		for range 2 {
			withheld = append(withheld, deltaOnly(b.add(t, "pears")))
			r.must("commit", r.commit(deltaOnly(b.add(t, "plums"))))
		}
	}

	r.faults.beforeCommit = func() { r.must("commit", r.commit(deltaOnly(carts[1].add(t, "pears")))) }
	r.must("round", r.store.round())
	r.must("commit", r.commit(withheld...))
	r.check("closing the gaps")
}

// TestRoundThatLosesEveryAttempt checks that changes stay in the journal if no compare-and-set of their row succeeds.
func TestRoundThatLosesEveryAttempt(t *testing.T) {
	r := openRig(t)
	r.must("commit", r.commit(r.newCart().add(t, "apples")))
	exec(t, r.store.writer.conn, "CREATE TRIGGER lose BEFORE INSERT ON carts BEGIN SELECT RAISE(IGNORE); END")

	if err := r.store.round(); err == nil {
		t.Error("the round succeeded without writing its snapshot")
	}
	r.check("the round")
}

// TestPurgeAfterFailedRound checks that no row is deleted while the journal has changes that would bring the cart back.
func TestPurgeAfterFailedRound(t *testing.T) {
	r := openRig(t)
	r.must("commit", r.commit(r.newCart().add(t, "apples")))

	r.faults.failAfterCommit()
	n, err := r.store.Purge(background, crdt.TimestampAt(at.AddDate(1, 0, 0)))
	if n != 0 || !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("Purge = %d, %v; want 0, %v", n, err, store.ErrUnavailable)
	}
	r.check("the purge")
}
