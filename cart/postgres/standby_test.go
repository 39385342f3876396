package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil/pgtest"
)

// asShop returns url for a role that may create tables and has no other privilege.
func asShop(t *testing.T, primary *pgtest.Server, url string) string {
	t.Helper()
	execute(t, primary.URL, "CREATE ROLE shop LOGIN; GRANT ALL ON SCHEMA public TO shop")
	return strings.Replace(url, "cartd@", "shop@", 1)
}

// standbyHas reports whether the store reads the cart's latest state from a standby.
func standbyHas(s *Store, b *basket) bool {
	state, err := s.LoadFromStandby(background, b.id)
	return err == nil && store.VersionHash(b.id, state) == store.VersionHash(b.id, b.state)
}

// awaitOutage waits until the store has noticed that it has no primary.
func awaitOutage(t *testing.T, s *Store) {
	t.Helper()
	await(t, "the store does not notice the outage", func() bool {
		_, err := s.Load(background, rules.NewID())
		return errors.Is(err, store.ErrUnavailable) && s.Reachable() != nil
	})
}

// awaitRuledOut waits until the store gives reason for not reading a standby, and checks that it then reads none.
func awaitRuledOut(t *testing.T, s *Store, b *basket, reason error) {
	t.Helper()
	await(t, "no standby is ruled out because "+reason.Error(), func() bool {
		_, _, err := s.Standby()
		return err != nil && strings.Contains(err.Error(), reason.Error())
	})
	if _, err := s.LoadFromStandby(background, b.id); !errors.Is(err, errNoUsableStandby) {
		t.Errorf("got %v, want %v", err, errNoUsableStandby)
	}
}

func TestStandbyIsReadUntilThereIsAPrimary(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	url := asShop(t, primary, primary.Either(standby))
	s := open(t, url, Options{StandbyLag: time.Minute})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	commit(t, s, deltaOnly(b.add(t, "pears")))
	await(t, "the standby is not read", func() bool { return standbyHas(s, b) })

	// This tracker is not started, so it does not notice the end of the outage.
	tracker, err := newStandbys(s)
	if err != nil {
		t.Fatal(err)
	}
	defer tracker.close()
	tracker.probes, _ = s.standbys.recentProbes()

	primary.Kill(t)
	awaitOutage(t, s)
	if address, listed, err := s.Standby(); !strings.HasPrefix(address, standby.Dir()) || !listed || err != nil {
		t.Errorf("got %q, %v, %v; want the standby in %s", address, listed, err, standby.Dir())
	}
	if !standbyHas(s, b) {
		t.Error("the standby is not read during the outage")
	}
	if _, err := s.LoadFromStandby(background, rules.NewID()); !errors.Is(err, rules.ErrNotFound) {
		t.Errorf("unknown cart: got %v, want %v", err, rules.ErrNotFound)
	}

	late := open(t, url, Options{StandbyLag: time.Minute, Lazy: true})
	awaitRuledOut(t, late, b, errLagUnknown)

	const duringOutage = true
	server := tracker.servers[1]
	server.record(tracker.check(background, server, duringOutage))
	standby.Promote(t)
	if _, err := tracker.check(background, server, duringOutage); err != nil {
		t.Errorf("the promoted standby is ruled out before the store has found it: %v", err)
	}
	await(t, "the store does not find the new primary", func() bool {
		if !standbyHas(s, b) && s.Reachable() != nil {
			t.Fatal("neither the standby nor a primary can be read")
		}
		return s.Reachable() == nil
	})
	wantState(t, s, b)
	awaitRuledOut(t, s, b, errNotStandby)
}

func TestLaggingStandbyIsRuledOut(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	s := open(t, asShop(t, primary, standby.Either(primary)), Options{StandbyLag: 2 * time.Second})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	await(t, "the standby is not read", func() bool { return standbyHas(s, b) })

	execute(t, standby.URL, "SELECT pg_wal_replay_pause()")
	commit(t, s, b.add(t, "pears"))
	awaitRuledOut(t, s, b, errNoProbeSeen)
	execute(t, standby.URL, "SELECT pg_wal_replay_resume()")
	await(t, "the standby is not read after it has caught up", func() bool { return standbyHas(s, b) })

	execute(t, standby.URL, "SELECT pg_wal_replay_pause()")
	await(t, "the standby is not behind all probes", func() bool {
		const duringOutage = false
		_, err := s.standbys.check(background, s.standbys.servers[0], duringOutage)
		return errors.Is(err, errNoProbeSeen)
	})
	primary.Kill(t)
	awaitOutage(t, s)
	awaitRuledOut(t, s, b, errNoProbeSeen)
}

func TestStandbyOfAnotherDatabaseIsRuledOut(t *testing.T) {
	t.Parallel()
	primary, other := pgtest.Start(t), pgtest.Start(t)
	b := newBasket()
	commit(t, open(t, other.URL, Options{}), b.add(t, "apples"))
	s := open(t, primary.Either(other.Standby(t)), Options{StandbyLag: time.Minute})
	awaitRuledOut(t, s, b, errNoProbeSeen)
	primary.Kill(t)
	awaitOutage(t, s)
	awaitRuledOut(t, s, b, errNoProbeSeen)
}

func TestStandbyNeedsALagAndASecondServer(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		hosts  string
		lag    time.Duration
		listed bool
		want   error
	}{
		{t.TempDir(), time.Minute, false, errNoStandbyListed},
		{t.TempDir() + "," + t.TempDir(), 0, true, errNoLag},
		{t.TempDir() + "," + t.TempDir(), time.Minute, true, errLagUnknown},
	} {
		s := open(t, "postgres://cartd@/carts?host="+test.hosts, Options{StandbyLag: test.lag, Lazy: true})
		if address, listed, err := s.Standby(); address != "" || listed != test.listed || !errors.Is(err, test.want) {
			t.Errorf("got %q, %v, %v; want %v and %v", address, listed, err, test.listed, test.want)
		}
		if _, err := s.LoadFromStandby(background, rules.NewID()); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("got %v, want %v", err, store.ErrUnavailable)
		}
	}
}

// The lag counts up to the primary's last response, so a standby does not become outdated during a long outage.
func TestStandbyLagIsMeasuredAtTheStartOfTheOutage(t *testing.T) {
	s := &Store{opened: time.Now().Add(-time.Hour)}
	s.lastResponse.Store(int64(10 * time.Minute))
	all := &standbys{store: s, lag: time.Minute}
	if err := all.ruleOut(&standby{upToDate: 9 * time.Minute}); err != nil {
		t.Errorf("behind by the lag: %v", err)
	}
	if err := all.ruleOut(&standby{upToDate: 9*time.Minute - time.Second}); !errors.Is(err, errNoProbeSeen) {
		t.Errorf("behind by more than the lag: got %v, want %v", err, errNoProbeSeen)
	}
}

func TestStandbyIsReadIfTheDefaultIsSerializable(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	url := asShop(t, primary, primary.Either(primary.Standby(t)))
	execute(t, primary.URL, "ALTER ROLE shop SET default_transaction_isolation = 'serializable'")
	s := open(t, url, Options{StandbyLag: time.Minute})
	b := newBasket()
	commit(t, s, b.add(t, "apples"))
	await(t, "the standby is not read", func() bool { return standbyHas(s, b) })

	s.standbys.servers[1].pool.Reset() // the first connection may have preceded the role's setting
	if !standbyHas(s, b) {
		t.Error("the standby is not read on a new connection")
	}
}

func TestTimeoutRulesOutOnlyASilentStandby(t *testing.T) {
	server := new(standby)
	server.recordLoad(nil, 0)
	server.recordLoad(context.DeadlineExceeded, 0)
	if server.err != nil {
		t.Errorf("ruled out by %v, although another load succeeded meanwhile", server.err)
	}
	server.recordLoad(context.DeadlineExceeded, 1)
	if server.err == nil {
		t.Error("not ruled out, although no load has succeeded")
	}
}
