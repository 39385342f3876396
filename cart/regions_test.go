package cart

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// takeRemoteSends returns the payloads sent to remote regions since the last call.
func (f *fakeReplicator) takeRemoteSends() []remoteSend {
	f.mu.Lock()
	defer f.mu.Unlock()
	taken := f.sentRemote
	f.sentRemote = nil
	return taken
}

// joined returns the result of joining payloads into s.
func joined(t *testing.T, s *crdt.State, payloads ...[]byte) *crdt.State {
	t.Helper()
	for _, p := range payloads {
		d, err := crdt.DecodeDelta(p)
		if err == nil {
			s, err = s.Apply(d)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// Changes go to remote regions only once they are durable, and only if there are such regions. Changes within
// outboundDelay are merged into one delta.
func TestDurableChangesReachRemoteRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		before := c.read()
		time.Sleep(time.Second)
		if n := len(peers.takeRemoteSends()); n > 0 {
			t.Fatalf("%d deltas were sent although there is no remote region", n)
		}
		peers.setRemoteNodes(3)
		n := len(peers.sent)
		first, second := c.begin("", addN("A", 1)), c.begin("", addN("B", 1))
		time.Sleep(3 * flushTick)
		if n := len(peers.takeRemoteSends()); n > 0 {
			t.Fatalf("%d deltas were sent before they were durable", n)
		}
		peers.acknowledge(n + 1)
		peers.acknowledge(n)
		wantResponse(t, first, "A=3")
		wantResponse(t, second, "A=3 B=1")
		time.Sleep(3 * flushTick)
		taken := peers.takeRemoteSends()
		if len(taken) != 1 || !taken[0].durable || taken[0].held != nil || taken[0].id != c.id {
			t.Fatalf("%+v", taken)
		}
		after := c.read()
		if got := joined(t, before, taken[0].delta); store.VersionHash(c.id, got) != store.VersionHash(c.id, after) {
			t.Errorf("the remote regions have %s, want %s", linesOf(got), linesOf(after))
		}
		if size, state := len(taken[0].delta), len(statePayload(after)); size >= state {
			t.Errorf("the delta for two adds has %d bytes, want less than the whole cart's %d", size, state)
		}
	})
}

// If neither peers nor the database can make a write safe, a remote region is asked to hold it. Without a receipt, the
// write fails after giveUpOnPeers.
func TestRemoteRegionsHoldWrites(t *testing.T) {
	for name, c := range map[string]struct {
		peers  int
		store  func(*fakeStore)
		within time.Duration // until the remote regions are asked
	}{
		"no peers, unavailable database":     {0, func(f *fakeStore) { f.failCommits(store.ErrUnavailable) }, 0},
		"no peers, hung database":            {0, (*fakeStore).hangCommits, giveUpAfter + 2*flushTick},
		"silent peers, unavailable database": {2, func(f *fakeStore) { f.failCommits(store.ErrUnavailable) }, hedgeAfter + 2*flushTick},
		"silent peers, hung database":        {2, (*fakeStore).hangCommits, giveUpAfter + 2*flushTick},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				s := New(sharedOptions(db, peers))
				defer closeWithoutWaiting(t, s)
				x := newPeerCart(t, time.Now(), 1)
				db.put(x.id, x.states[1])
				client := x.client(t, s)
				client.want("A=1")
				c.store(db)
				_ = client.begin("", addN("A", 1)) // lets the node discover the database's condition
				time.Sleep(3 * time.Second)
				peers.setPeers(c.peers)
				peers.setRemoteNodes(2)
				if err := s.Ready(); err != nil {
					t.Errorf("not ready although remote regions are reachable: %v", err)
				}
				peers.takeRemoteSends()
				began := time.Now()
				add := client.begin("", addN("A", 1))
				time.Sleep(c.within)
				synctest.Wait()
				asked := peers.takeRemoteSends()
				if len(asked) != 1 || asked[0].durable || asked[0].held == nil {
					t.Fatalf("got %+v after %v, want one request to hold the cart", asked, time.Since(began))
				}
				asked[0].held(77)
				wantResponse(t, add, "A=3")
				if got := joined(t, new(crdt.State), asked[0].delta); linesOf(got) != "A=3" {
					t.Errorf("the remote region holds %s, want A=3", linesOf(got))
				}

				late := client.begin("", addN("A", 1)) // no region confirms this write
				time.Sleep(giveUpOnPeers + time.Second)
				if a := <-late; !errors.Is(a.err, &rules.Error{Reason: rules.NotDurable}) {
					t.Errorf("%+v", a)
				}
			})
		})
	}
}

// If a request to hold a write or its receipt is lost, the remote regions are asked again, so that a retry of the write
// can succeed.
func TestRemoteRegionsAreAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(sharedOptions(db, peers))
		defer closeWithoutWaiting(t, s)
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		client := x.client(t, s)
		client.want("A=1")
		db.failCommits(store.ErrUnavailable)
		peers.setPeers(0)
		peers.setRemoteNodes(1)
		add := client.begin("a key", addN("A", 1))
		if a := <-add; !errors.Is(a.err, &rules.Error{Reason: rules.NotDurable}) {
			t.Fatalf("%+v", a)
		}
		if asked := peers.takeRemoteSends(); len(asked) != 1 {
			t.Fatalf("%+v", asked)
		}
		time.Sleep(resendAfter + time.Second)
		asked := peers.takeRemoteSends()
		if len(asked) != 1 || asked[0].durable || asked[0].held == nil {
			t.Fatalf("got %+v, want a second request to hold the cart", asked)
		}
		asked[0].held(77)
		wantResponse(t, client.begin("a key", addN("A", 1)), "A=2")
	})
}

// A change that arrives from a remote region as durable is visible immediately, whatever the tolerance. A change that
// is only to be held stays hidden if two holders are not a write quorum.
func TestArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Tolerate = 2
		s := start(t, o)
		peers.setRemoteNodes(2)
		x := newPeerCart(t, time.Now(), 4)
		arrive := func(durable bool, payload []byte) {
			t.Helper()
			if held, lacks := s.Arrive("far", durable, x.id, payload); !held || lacks {
				t.Fatalf("got held %v, lacks %v; want true, false", held, lacks)
			}
		}
		arrive(true, payload(x.deltas[0]))
		arrive(true, payload(x.deltas[1])) // kept as a fragment
		x.client(t, s).want("A=1")
		arrive(true, payload(x.deltas[2]))
		x.client(t, s).want("A=2")
		arrive(false, payload(x.deltas[3]))
		x.client(t, s).want("A=2")
		arrive(true, payload(x.deltas[3]))
		x.client(t, s).want("A=3")
		if held, lacks := s.Arrive("far", true, x.id, []byte("junk")); held || lacks || s.Stats().Refused.Malformed != 1 {
			t.Errorf("malformed payload: got held %v, lacks %v; want it rejected and counted", held, lacks)
		}
		if n := len(peers.takeRemoteSends()); n > 0 {
			t.Errorf("%d received deltas were sent on to remote regions", n)
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := db.state(x.id); linesOf(got) != "A=3" {
			t.Errorf("the database has %s, want A=3", linesOf(got))
		}
		if lag := s.Stats().Abroad["far"]; lag.Count != 5 {
			t.Errorf("%+v", lag)
		}
		payload, err := s.Durable(t.Context(), x.id)
		if err != nil || linesOf(joined(t, new(crdt.State), payload)) != "A=3" {
			t.Errorf("Durable did not return A=3; error: %v", err)
		}
		if payload, err := s.Durable(t.Context(), rules.NewID()); payload != nil || err != nil {
			t.Errorf("Durable of an unknown cart: got %x, %v; want nil", payload, err)
		}
	})
}

// A durable change from a remote region may arrive before the cart's first event is known to be durable. It stays
// hidden until then.
func TestPartialCartFromRemoteRegionIsHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o := sharedOptions(db, newFakeReplicator())
		o.Tolerate = 2
		s := start(t, o)
		defer db.failUnavailable("the disk is full")() // or a commit would soon make the cart durable
		x := newPeerCart(t, time.Now(), 1)
		d, state := author{t, 78, time.Now()}.step(x.states[0], addN("B", 1))
		if held, _ := s.Arrive("us", true, x.id, payload(d)); !held {
			t.Fatal("the change is not held")
		}
		deliver(t, s, x.id, whole(state))
		read := func() (*crdt.State, error) { return s.Read(t.Context(), x.id, Access{Trusted: true}, nil) }
		if shown, err := read(); !errors.Is(err, &rules.Error{Reason: rules.Unavailable}) {
			t.Errorf("got %s, %v; want Unavailable", linesOf(shown), err)
		}
		s.Mark(9, x.id, watermark{durable: extentOf(state)}.encode())
		if shown, err := read(); err != nil || linesOf(shown) != linesOf(state) {
			t.Errorf("got %v, %v; want the whole cart", shown, err)
		}
	})
}

// An observation counts toward Lag.Recent for at least 10 s and at most 20 s.
func TestLag(t *testing.T) {
	var l lag
	begin := int64(24 * time.Hour)
	l.observe(3*time.Second, begin)
	l.observe(time.Second, begin+int64(9*time.Second))
	for _, step := range []struct{ after, want time.Duration }{
		{9 * time.Second, 3 * time.Second},
		{19 * time.Second, 3 * time.Second},
		{20 * time.Second, 0},
	} {
		if got := l.read(begin + int64(step.after)); got.Recent != step.want || got.Count != 2 || got.Sum != 4*time.Second {
			t.Errorf("after %v: %+v", step.after, got)
		}
	}
	l.observe(time.Minute, begin+int64(21*time.Second))
	if got := l.read(begin + int64(time.Hour)); got.Recent != 0 || got.Count != 3 {
		t.Errorf("after an hour: %+v", got)
	}
}
