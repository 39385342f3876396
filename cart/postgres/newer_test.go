package postgres

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
)

// future imitates the encoding of a later release.
var future = []byte("\x02what a later release knows")

func putRow(t *testing.T, url string, id rules.ID, encoded []byte) {
	t.Helper()
	execute(t, url, "UPDATE carts SET state = $2, checksum = $3 WHERE id = $1", id[:], encoded, int64(stored.Checksum(id, encoded)))
}

func putNewerFragment(t *testing.T, url string, id rules.ID) {
	t.Helper()
	execute(t, url, "INSERT INTO fragments VALUES ($1, $2, $3, 1)", id[:], int64(stored.Checksum(id, future)), future)
}

func wantNewer(t *testing.T, s *Store, id rules.ID) {
	t.Helper()
	if _, err := s.Load(background, id); !errors.Is(err, store.ErrNewer) || errors.Is(err, store.ErrDamaged) || !s.Newer(id) {
		t.Fatalf("got %v, want %v", err, store.ErrNewer)
	}
}

// TestNewerRow checks that a newer row is not overwritten, even if the store has cached its own earlier write. Changes
// committed meanwhile must appear once the row is readable.
func TestNewerRow(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	url, b := pgtest.New(t), newBasket()
	s := open(t, url, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	commit(t, s, b.add(t, "apples"))
	later := &basket{b.id, 8, b.state}
	later.add(t, "quinces")
	putRow(t, url, b.id, future)
	commit(t, s, b.add(t, "pears"))
	if stats := s.Stats(); stats.Newer != 1 || stats.Damaged != 0 {
		t.Errorf("after a commit: %+v", stats)
	}
	last := b.remove(t, "apples")
	commit(t, s, last)
	commit(t, s, last)
	commit(t, s, deltaOnly(b.add(t, "plums")))
	wantNewer(t, s, b.id)
	if n := fragments(t, s); n != 2 {
		t.Errorf("got %d fragments, want 2: the last state and the delta", n)
	}
	if logged := log.String(); strings.Count(logged, "cart="+b.id.String()) != 1 || strings.Contains(logged, "damaged") {
		t.Errorf("want the cart logged once and not as damaged, got: %s", logged)
	}
	putRow(t, url, b.id, crdt.AppendState(nil, later.state))
	s.recheck(background)
	if s.Newer(b.id) {
		t.Error("the cart is still reported as newer")
	}
	b.state = crdt.Join(b.state, later.state)
	wantState(t, s, b)
}

func TestNewerSurvivesCommitsAndErasure(t *testing.T) {
	t.Parallel()
	url, inRow, inFragment := pgtest.New(t), newBasket(), newBasket()
	s := open(t, url, Options{})
	commit(t, s, inRow.add(t, "apples"), inFragment.add(t, "apples"))
	readable := crdt.AppendState(nil, inRow.state)
	putRow(t, url, inRow.id, future)
	putNewerFragment(t, url, inFragment.id)
	for _, b := range []*basket{inRow, inFragment} {
		commit(t, open(t, url, Options{}), b.add(t, "pears"))
		b.state = &crdt.State{Erased: true}
		commit(t, s, store.Change{ID: b.id, State: b.state})
		if err := s.fold(background); err != nil {
			t.Fatal(err)
		}
		wantNewer(t, s, b.id)
	}
	putRow(t, url, inRow.id, readable)
	wantState(t, s, inRow)
}

func TestNewerIsNotPurged(t *testing.T) {
	t.Parallel()
	url, inRow, inFragment, orphan := pgtest.New(t), newBasket(), newBasket(), rules.NewID()
	s := open(t, url, Options{})
	commit(t, s, inRow.add(t, "apples"), inFragment.add(t, "apples"), newBasket().add(t, "apples"))
	putRow(t, url, inRow.id, future)
	putNewerFragment(t, url, inFragment.id)
	putNewerFragment(t, url, orphan)
	execute(t, url, "UPDATE carts SET expires_at = 1, expires_hour = 0")
	if n, err := s.Purge(background, crdt.TimestampAt(time.Now())); n != 1 || err != nil {
		t.Fatalf("purged %d, %v", n, err)
	}
	for _, id := range []rules.ID{inRow.id, inFragment.id, orphan} {
		wantNewer(t, s, id)
	}
}
