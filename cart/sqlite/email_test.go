package sqlite

import (
	"errors"
	"strings"
	"testing"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// beforeEmails removes what the releases without a search by email did not store.
const beforeEmails = `DROP INDEX carts_by_email; DROP INDEX carts_awaiting_email;
	ALTER TABLE carts DROP COLUMN email_hash; ALTER TABLE carts DROP COLUMN email_checksum;`

func (b *basket) setEmail(t *testing.T, email string) store.Change {
	return b.change(t, func(e crdt.Event) *crdt.Delta {
		d := e.Touch(b.state)
		e.Write(d, "e", email, false)
		return d
	})
}

func wantFound(t *testing.T, s *Store, email string, want int) {
	t.Helper()
	await(t, func() bool {
		carts, _, err := s.List(background, store.Query{Email: email, Limit: want + 1})
		if !errors.Is(err, store.ErrUnlisted) && (err != nil || len(carts) != want) {
			t.Fatalf("got %d carts for %s, want %d: %v", len(carts), email, want, err)
		}
		return err == nil
	})
}

func TestEmailIndexFollowsTheCart(t *testing.T) {
	t.Parallel()
	s, b := open(t, t.TempDir()), newBasket()
	for _, step := range []struct {
		change   store.Change
		ada, eve int
	}{
		{b.add(t, "apples"), 0, 0},
		{b.setEmail(t, "Ada@shop.example"), 1, 0},
		{b.add(t, "pears"), 1, 0},
		{b.setEmail(t, "Eve@shop.example"), 0, 1},
		{b.change(t, func(crdt.Event) *crdt.Delta { return &crdt.Delta{State: crdt.State{Erased: true}} }), 0, 0},
	} {
		commit(t, s, step.change)
		for range 2 { // in the journal, and then in the table
			wantFound(t, s, "ada@shop.example", step.ada)
			wantFound(t, s, "eve@shop.example", step.eve)
			if err := s.round(); err != nil {
				t.Fatal(err)
			}
		}
		var hashes int
		if err := s.readers.QueryRow("SELECT count(email_hash) FROM carts").Scan(&hashes); err != nil || hashes != step.ada+step.eve {
			t.Errorf("got %d hashes, want %d: %v", hashes, step.ada+step.eve, err)
		}
	}
}

func TestEmailsOfOlderReleases(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, b := open(t, dir), newBasket()
	commit(t, s, b.setEmail(t, "ada@shop.example"))
	commit(t, s, spread(testutil.Rand(t), *b.state, labelsPerStep, time.Hour)...)
	closeStore(t, s)
	execute(t, dir, beforeEmails+"UPDATE journal SET seq = seq")
	s = open(t, dir)
	wantFound(t, s, "ada@shop.example", labelsPerStep+1)
	closeStore(t, s)

	// A row that 0.3.0 stored can have the hash of an earlier address.
	encoded := crdt.AppendState(nil, b.setEmail(t, "eve@shop.example").State)
	execute(t, dir, "UPDATE carts SET state = $1, checksum = $2, labelled = $2 WHERE id = $3",
		encoded, int64(stored.Checksum(b.id, encoded)), b.id[:])
	wantFound(t, open(t, dir), "eve@shop.example", 1)
}

// Sorting all carts of an email address for each page would make listing them quadratic.
func TestPageByEmailIsNotSorted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := open(t, dir)
	commit(t, s, newBasket().setEmail(t, "ada@shop.example"))
	wantUnsortedPages(t, s)
	closeStore(t, s)

	// This is the index that 0.11.0 stored.
	execute(t, dir, `DROP INDEX carts_by_email; CREATE INDEX carts_by_email ON carts (email_hash) WHERE email_hash IS NOT NULL;
		UPDATE carts SET kind = kind`)
	wantUnsortedPages(t, open(t, dir))
}

func wantUnsortedPages(t *testing.T, s *Store) {
	t.Helper()
	wantFound(t, s, "ada@shop.example", 1)

	for _, order := range []string{" ORDER BY updated_at, id", " ORDER BY updated_at DESC, id DESC"} {
		rows, err := s.readers.Query("EXPLAIN QUERY PLAN "+selectByEmail+order, 0, 0, "", 0, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()

		var steps []string
		for rows.Next() {
			var step string
			if err := rows.Scan(new(any), new(any), new(any), &step); err != nil {
				t.Fatal(err)
			}
			steps = append(steps, step)
		}
		if err := rows.Err(); err != nil || len(steps) != 1 || !strings.Contains(steps[0], "updated_at") {
			t.Errorf("got the plan %q, want one search that starts at the cursor: %v", steps, err)
		}
	}
}
