package postgres

import (
	"errors"
	"testing"

	"cartd/cart/store"
	"cartd/internal/testutil/pgtest"
)

func TestCommitWaitsForTheStandbyEvenIfTheRowIsThere(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	first, second := open(t, primary.URL, Options{}), open(t, primary.URL, Options{})
	b := newBasket()
	commit(t, first, b.add(t, "apples"))
	if first.Synchronous() {
		t.Error("a server without synchronous_standby_names counts as synchronous")
	}
	standby.Stop(t)
	execute(t, primary.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'")
	primary.Stop(t)
	primary.Restart(t)

	change := b.add(t, "pears")
	for _, s := range []*Store{first, second, first} {
		await(t, "the store did not reconnect", func() bool { _, err := s.Load(background, b.id); return err == nil })
		result := make(chan error, 1)
		go func() { result <- s.Commit(background, []store.Change{change}) }()
		await(t, "the commit did not return", func() bool {
			execute(t, primary.URL, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			return len(result) > 0
		})
		if err := <-result; !errors.Is(err, store.ErrUnavailable) || !s.Synchronous() {
			t.Errorf("without the standby, a commit returns %v; synchronous: %t", err, s.Synchronous())
		}
		wantState(t, s, b) // visible on the primary
	}
	standby.Restart(t)
	await(t, "the commit did not succeed", func() bool { return second.Commit(background, []store.Change{change}) == nil })
}
