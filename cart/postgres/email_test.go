package postgres

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func (b *basket) setEmail(t *testing.T, email string) store.Change {
	return b.change(t, func(e crdt.Event) *crdt.Delta {
		d := e.Touch(b.state)
		e.Write(d, "e", email, false)
		d.Lifetime.Expires = crdt.TimestampAt(at.Add(rules.TimeToLive))
		return d
	})
}

func wantFound(t *testing.T, s *Store, kind rules.Kind, email string, want int) {
	t.Helper()
	await(t, "the search did not become available", func() bool {
		carts, _, err := s.List(background, store.Query{Kind: kind, Email: email, Limit: want + 1})
		if !errors.Is(err, store.ErrUnlisted) && (err != nil || len(carts) != want) {
			t.Fatalf("got %d carts of kind %d for %s, want %d: %v", len(carts), kind, email, want, err)
		}
		return err == nil
	})
}

// wantHashes labels all rows, and checks how many have an email hash.
func wantHashes(t *testing.T, s *Store, want int) {
	t.Helper()
	await(t, fmt.Sprint("the number of hashes did not become ", want), func() bool {
		var hashes, stale int
		err := errors.Join(s.labelAll(background), s.readers.QueryRow(background,
			"SELECT count(email_hash), count(*) FILTER (WHERE "+isUnhashed+" OR "+isUnlabeled+") FROM carts").Scan(&hashes, &stale))
		return err == nil && hashes == want && stale == 0
	})
}

// TestEmailsOfAllReleases changes addresses within one expiry hour, with the statement of each release.
func TestEmailsOfAllReleases(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s, guest, customer := open(t, url, Options{StatementTimeout: time.Minute}), newBasket(), newBasket()
	rewrite(t, url, customer)
	commitAs := func(release int, changes ...store.Change) {
		s.hasLabelColumns.Store(release > 1)
		s.hasEmailIndex.Store(release > 3)
		commit(t, s, changes...)
	}
	for i, release := range []int{4, 3, 3, 4, 1, 3, 4} {
		email := fmt.Sprint(i, "@shop.example")
		commitAs(release, guest.setEmail(t, email), customer.setEmail(t, email))
		for range 2 { // before and after the labeling
			wantFound(t, s, rules.GuestCart, email, 1)
			wantFound(t, s, rules.CustomerCart, email, 1)
			wantFound(t, s, rules.GuestCart, fmt.Sprint(i-1, "@shop.example"), 0)
			wantHashes(t, s, 2)
		}
	}
	erase := func(crdt.Event) *crdt.Delta { return &crdt.Delta{State: crdt.State{Erased: true}} }
	commitAs(4, guest.change(t, erase))
	commitAs(3, customer.change(t, erase))
	wantHashes(t, s, 0)
}

func TestEmailsOfAnOlderDump(t *testing.T) {
	t.Parallel()
	const carts = labelsPerStep + 1
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: time.Minute})
	execute(t, url, "ALTER TABLE carts DROP email_hash, DROP email_hour")
	commit(t, s, newBasket().add(t, "apples"))
	commit(t, s, spread(testutil.Rand(t), *newBasket().setEmail(t, "Ada@shop.example").State, carts, time.Hour)...)
	wantFound(t, s, rules.GuestCart, "ada@shop.example", carts)
	wantHashes(t, s, carts)
	wantFound(t, s, rules.GuestCart, "ada@shop.example", carts)
}

func TestEmailIndexThatCannotBeBuilt(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{StatementTimeout: time.Minute})
	execute(t, url, "ALTER TABLE carts DROP email_hash; ALTER TABLE carts ADD email_hash JSON") // JSON has no B-tree
	await(t, "the store did not back off", func() bool { return s.labelAll(background) == nil && s.emailRetry.Load() != nil })
	commit(t, s, newBasket().setEmail(t, "ada@shop.example")) // fails if it writes a hash
	wantFound(t, s, rules.GuestCart, "ada@shop.example", 1)
}
