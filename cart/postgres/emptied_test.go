package postgres

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// unexpiredCart returns the first change of a new cart that expires in the future.
func unexpiredCart(t *testing.T) store.Change {
	c := newBasket().add(t, "apples")
	c.State.Lifetime.Expires = crdt.TimestampAt(time.Now().Add(rules.TimeToLive))
	return c
}

// wantEmptied checks whether each store considers its database emptied. It waits for the database to be reachable.
func wantEmptied(t *testing.T, want bool, stores ...*Store) {
	t.Helper()
	for i, s := range stores {
		err := s.RuleOut(background, rules.NewID())
		for tries := 0; errors.Is(err, store.ErrUnavailable) && tries < 10; tries++ {
			awaitReachable(t, s)
			err = s.RuleOut(background, rules.NewID())
		}
		if errors.Is(err, store.ErrEmptied) != want || !want && err != nil {
			t.Fatalf("store %d: got %v, want emptied %v", i, err, want)
		}
		if absent, err := s.Absent(background, []rules.ID{rules.NewID()}); errors.Is(err, store.ErrEmptied) != want || (len(absent) == 0) != want {
			t.Fatalf("store %d: Absent = %v, %v; want emptied %v", i, absent, err, want)
		}
		if err := s.Inspect(background); err != nil || s.Emptied() != want {
			t.Fatalf("store %d: emptied %v, %v", i, s.Emptied(), err)
		}
	}
}

func TestEmptiedUntilAccepted(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for _, statement := range []string{
		"TRUNCATE carts", "TRUNCATE carts, fragments", "DELETE FROM carts", "DROP TABLE carts, fragments, goose_db_version",
	} {
		t.Run(statement, func(t *testing.T) {
			url := pgtest.New(t)
			s := open(t, url, Options{})
			wantEmptied(t, false, s)
			held := unexpiredCart(t)
			for range 2 { // accepting the database once must not cover a second emptying
				commit(t, s, held, unexpiredCart(t))
				wantEmptied(t, false, s)
				before := s.Landmarks()
				execute(t, url, statement)
				unaware := open(t, url, Options{})
				commit(t, unaware, held, unexpiredCart(t))
				wantEmptied(t, true, s, unaware)
				if _, err := s.Purge(background, crdt.TimestampAt(time.Now())); err != nil {
					t.Fatal(err)
				}
				wantEmptied(t, true, open(t, url, Options{}))
				if emptied, err := unaware.Accept(background); !emptied || err != nil {
					t.Fatal(emptied, err)
				}
				wantEmptied(t, false, open(t, url, Options{Landmarks: before}), s, unaware)
			}
		})
	}
}

func TestPurgedIsNotEmptied(t *testing.T) {
	t.Parallel()
	s := open(t, pgtest.New(t), Options{})
	old, purged := unexpiredCart(t), time.Now().Add(-rules.TimeToPurge)
	old.State.Lifetime.Expires = crdt.TimestampAt(purged.Add(-time.Hour))
	commit(t, s, old)
	wantEmptied(t, false, s)
	if n, err := s.Purge(background, crdt.TimestampAt(purged)); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	wantEmptied(t, false, s)
}

// TestCopyIsNotEmptied checks that a restored copy does not count as emptied, even if it has none of the sampled rows.
// The store's role may not create tables.
func TestCopyIsNotEmptied(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url, dump := server.Database(t, "shop"), filepath.Join(server.Dir(), "dump")
	first := unexpiredCart(t)
	commit(t, open(t, url, Options{}), first)
	execute(t, url, "CREATE ROLE clerk LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC; "+
		"GRANT SELECT, INSERT, UPDATE, DELETE ON carts, fragments TO clerk; GRANT SELECT ON goose_db_version TO clerk")
	server.Run(t, "pg_dump", "--format=custom", "--file", dump, url)
	replace := func() {
		server.Run(t, "pg_restore", "--dbname", server.Database(t, "restored"), dump)
		execute(t, server.URL, "DROP DATABASE shop WITH (FORCE)")
		execute(t, server.URL, "ALTER DATABASE restored RENAME TO shop")
	}
	execute(t, url, "TRUNCATE carts")
	s := open(t, strings.Replace(url, "cartd@", "clerk@", 1), Options{})
	commit(t, s, unexpiredCart(t))
	wantEmptied(t, false, s)
	replace()
	wantEmptied(t, false, s)
	if err := s.RuleOut(background, first.ID); err == nil {
		t.Error("RuleOut returned nil for a stored cart")
	}

	for _, bringBack := range []func(){
		replace,
		func() { server.Run(t, "pg_restore", "--data-only", "--table=carts", "--dbname", url, dump) },
	} {
		execute(t, url, "TRUNCATE carts")
		wantEmptied(t, true, s, open(t, url, Options{}))
		bringBack()
		wantEmptied(t, false, s, open(t, url, Options{}))
	}
}

// landmarksOf stores a cart at url, and returns the fingerprint as a node would read it from its file.
func landmarksOf(t *testing.T, url string) (kept *Landmarks) {
	t.Helper()
	s := open(t, url, Options{})
	commit(t, s, unexpiredCart(t))
	wantEmptied(t, false, s)
	encoded, err := json.Marshal(s.Landmarks())
	if err = errors.Join(err, json.Unmarshal(encoded, &kept), s.Close()); err != nil {
		t.Fatal(err)
	}
	return kept
}

// The fingerprint of a different database affects only the store that was opened with it.
func TestForeignLandmarks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, test := range map[string]struct {
		liveIsNewer, liveIsEmpty bool
		edit                     func(*Landmarks)
	}{
		"older database":           {},
		"newer database":           {liveIsNewer: true},
		"older database, no carts": {liveIsEmpty: true},
		"file of an older release": {liveIsNewer: true, edit: func(l *Landmarks) { l.Database = "" }},
		"the other was emptied":    {edit: func(l *Landmarks) { l.Emptied = time.Now() }},
	} {
		t.Run(name, func(t *testing.T) {
			url := pgtest.New(t)
			if !test.liveIsNewer {
				open(t, url, Options{})
			}
			kept, live := landmarksOf(t, pgtest.New(t)), open(t, url, Options{})
			if test.edit != nil {
				test.edit(kept)
			}
			if !test.liveIsEmpty {
				commit(t, live, unexpiredCart(t))
			}
			newcomer := open(t, url, Options{Landmarks: kept, Replicated: true})
			wantEmptied(t, false, newcomer, live, newcomer)
			if !newcomer.Landmarks().Foreign() || live.Landmarks().Foreign() {
				t.Errorf("Foreign() = %t for the newcomer and %t for the other store, want true and false", newcomer.Landmarks().Foreign(), live.Landmarks().Foreign())
			}
			if err := open(t, url, Options{Landmarks: kept}).RuleOut(background, rules.NewID()); !errors.Is(err, errForeign) {
				t.Errorf("a standalone store: got %v, want %v", err, errForeign)
			}
			if _, err := live.Accept(background); err != nil {
				t.Fatal(err)
			}
			wantEmptied(t, false, newcomer)
			if newcomer.Landmarks().Foreign() {
				t.Error("still foreign after the database was accepted")
			}
		})
	}
}

// A database that was emptied while no node ran is detected, even if a cart is saved before the first call of Inspect.
func TestEmptiedWhileAllNodesWereDown(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, test := range map[string]struct {
		statement    string // "": a new database replaces the old one
		olderRelease bool
	}{
		"truncated":                {statement: "TRUNCATE carts, fragments"},
		"truncated, older release": {statement: "TRUNCATE carts, fragments", olderRelease: true},
		"dropped":                  {statement: "DROP TABLE carts, fragments, goose_db_version"},
		"replaced":                 {},
		"replaced, older release":  {olderRelease: true},
	} {
		t.Run(name, func(t *testing.T) {
			url := pgtest.New(t)
			kept := landmarksOf(t, url)
			if test.olderRelease {
				kept.Database = ""
			}
			if test.statement == "" {
				url = pgtest.New(t)
			} else {
				execute(t, url, test.statement)
				commit(t, open(t, url, Options{}), unexpiredCart(t)) // a node without a data directory starts first
			}
			first := open(t, url, Options{Landmarks: kept, Replicated: true})
			commit(t, first, unexpiredCart(t))
			second := open(t, url, Options{Landmarks: kept, Replicated: true})
			wantEmptied(t, true, first, second, open(t, url, Options{}))
			if first.Landmarks().Foreign() || second.Landmarks().Foreign() {
				t.Error("the fingerprint is treated as foreign")
			}
		})
	}
}
