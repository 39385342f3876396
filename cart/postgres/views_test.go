package postgres

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

func queryText(t *testing.T, s *Store, query string) (text string) {
	t.Helper()
	if err := s.readers.QueryRow(background, "SELECT coalesce(("+query+")::TEXT, '')").Scan(&text); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return text
}

// TestViews writes every kind of row of the fragments table, and checks that the views show each row once.
func TestViews(t *testing.T) {
	t.Parallel()
	const key = "the customer key's secret"
	s := openLogging(t, pgtest.New(t))
	wantPage(t, s, nil, gap) // creates the log's header
	first, second, erased, partial := newBasket(), newBasket(), newBasket(), newBasket()
	first.id = rules.ID{0xfb, 0xff, 0xbf} // its text has both characters in which the two base64 alphabets differ
	commit(t, s, first.add(t, "apples"), second.add(t, "pears"))
	commit(t, s, store.Change{ID: erased.id, State: &crdt.State{Erased: true}})
	partial.add(t, "never saved")
	commit(t, s, deltaOnly(partial.add(t, "plums")))
	swapBookmark(t, s, readBookmark(t, s, ""), "position", true)
	if err := s.Enqueue(background, store.CustomerQueue, []rules.ID{first.id}); err != nil {
		t.Fatal(err)
	}
	for _, note := range []noteKey{emptiedNote, regionsNote, ledgerNote, purgeTimersNote, leaseNote, customerKeyNote} {
		if err := s.writeNote(background, note, []byte(key), replaceAlways); err != nil {
			t.Fatal(err)
		}
	}

	const recent = " BETWEEN now() - INTERVAL '1 hour' AND now()"
	for query, want := range map[string]string{
		"SELECT cart || ' ' || (expires_at AT TIME ZONE 'UTC')::DATE FROM fragments_unjoined":                partial.id.String() + " 2026-07-31",
		"SELECT string_agg(note, ', ' ORDER BY note) FROM fragments_notes":                                   "change log header, customer key, emptied, lease, ledger, purge timers, regions",
		"SELECT string_agg(queue || ' ' || cart, ', ' ORDER BY queue) FROM fragments_review_queues":          fmt.Sprintf("customers %v, erasures %v", first.id, erased.id),
		"SELECT bytes FROM fragments_bookmarks":                                                              "8",
		"SELECT array_to_string(carts, ' ') FROM fragments_erasures WHERE erased_at" + recent:                erased.id.String(),
		"SELECT count(*) FROM fragments_change_log WHERE committed_at" + recent:                              "2",
		fmt.Sprintf("SELECT bytes FROM fragments_change_log WHERE carts @> '{%v, %v}'", first.id, second.id): fmt.Sprint(2 * logEntrySize),
	} {
		if got := queryText(t, s, query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}

	var views []string
	for _, a := range additions.Carts.Additions {
		for _, view := range a.Views {
			views = append(views, "SELECT bytes, v::TEXT AS content FROM "+view+" AS v")
		}
	}
	all := " FROM (" + strings.Join(views, " UNION ALL ") + ") AS shown"
	got := queryText(t, s, "SELECT count(*) || ' ' || sum(bytes)"+all)
	if want := queryText(t, s, "SELECT count(*) || ' ' || sum(length(delta)) FROM fragments"); got != want {
		t.Errorf("the rows and bytes of all views are %s, want %s", got, want)
	}
	shown := queryText(t, s, "SELECT string_agg(content, ' ')"+all) + queryText(t, s, "SELECT string_agg(r::TEXT, ' ') FROM cartd_rows() AS r")
	for _, form := range []string{key, hex.EncodeToString([]byte(key)), base64.RawURLEncoding.EncodeToString([]byte(key))} {
		if strings.Contains(shown, form) {
			t.Errorf("a view shows the customer key as %s", form)
		}
	}
}

// A server that rejects the views must not affect anything else.
func TestViewsCannotBeCreated(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	execute(t, url, "CREATE FUNCTION cartd_rows() RETURNS INTEGER LANGUAGE SQL AS 'SELECT 1'")
	var log strings.Builder
	opts := Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	if _, err := Migrate(background, url, opts.Options); err != nil || !strings.Contains(log.String(), "add views") {
		t.Errorf("got %v and the log %q, want only a warning", err, log.String())
	}
	s := open(t, url, Options{})
	commit(t, s, newBasket().add(t, "apples"))
	wantListed(t, s, rules.GuestCart, 1)
	if err := s.labelAll(background); err != nil {
		t.Error(err)
	}

	execute(t, url, "DROP FUNCTION cartd_rows")
	if err := s.labelAll(background); err != nil {
		t.Error(err)
	}
	if got := queryText(t, s, "SELECT count(*) FROM fragments_unjoined"); got != "0" {
		t.Errorf("got %s fragments, want 0", got)
	}
}
