package cart

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Changes go to remote regions only once they are durable, and only if there are such regions. Changes within
// outboundDelay are merged into one delta.
func TestDurableChangesReachRemoteRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		before := c.read()
		synctest.Sleep(time.Second)
		if n := len(peers.takeRemoteSends()); n > 0 {
			t.Fatalf("%d deltas were sent although there is no remote region", n)
		}
		peers.setRemoteNodes(3)
		n := len(peers.sent)
		first, second := c.begin("", addN("A", 1)), c.begin("", addN("B", 1))
		synctest.Sleep(3 * flushTick)
		if n := len(peers.takeRemoteSends()); n > 0 {
			t.Fatalf("%d deltas were sent before they were durable", n)
		}
		peers.acknowledge(n + 1)
		peers.acknowledge(n)
		wantResponse(t, first, "A=3")
		wantResponse(t, second, "A=3 B=1")
		synctest.Sleep(3 * flushTick)
		taken := peers.takeRemoteSends()
		if len(taken) != 1 || !taken[0].durable || taken[0].held != nil || taken[0].id != c.id {
			t.Fatalf("%+v", taken)
		}
		after := c.read()
		if got := joined(t, before, taken[0].delta); store.VersionHash(c.id, got) != store.VersionHash(c.id, after) {
			t.Errorf("the remote regions have %s, want %s", linesOf(got), linesOf(after))
		}
		if size, state := len(taken[0].delta), len(whole(after)); size >= state {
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
				synctest.Sleep(3 * time.Second)
				peers.setPeers(c.peers)
				peers.setRemoteNodes(2)
				if err := s.Ready(); err != nil {
					t.Errorf("not ready although remote regions are reachable: %v", err)
				}
				peers.takeRemoteSends()
				began := time.Now()
				add := client.begin("", addN("A", 1))
				synctest.Sleep(c.within)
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
				synctest.Sleep(giveUpOnPeers + time.Second)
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
		synctest.Sleep(resendAfter + time.Second)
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

// remoteRegion is a region of one node, at a fixed round-trip time.
type remoteRegion struct {
	*Service
	name      string
	roundTrip time.Duration
	cut       atomic.Bool
}

// threeRegions is the Replicator of a node in the region eu, with the remote regions us and ap. Local peers acknowledge
// immediately.
type threeRegions struct {
	*fakeReplicator
	eu     *Service
	us, ap *remoteRegion
}

func newThreeRegions(t *testing.T, o Options) *threeRegions {
	far := func(name string, roundTrip time.Duration) *remoteRegion {
		return &remoteRegion{Service: start(t, sharedOptions(newFakeStore(), newFakeReplicator())), name: name, roundTrip: roundTrip}
	}
	w := &threeRegions{fakeReplicator: newFakeReplicator(), us: far("us", 80*time.Millisecond), ap: far("ap", 200*time.Millisecond)}
	w.setRemoteNodes(2)
	db := newFakeStore()
	o.Store, o.Shared, o.Replicator = db, db, w
	w.eu = start(t, o)
	return w
}

func (*threeRegions) Regions() int                                      { return 3 }
func (*threeRegions) Replicate(_ [16]byte, _ []byte, held func(uint64)) { go held(7) }

func (w *threeRegions) Cross(id [16]byte, delta []byte, _ bool, _ func(uint64)) {
	w.CrossAndConfirm(id, delta, func(string) {})
}

func (w *threeRegions) CrossAndConfirm(id [16]byte, payload []byte, held func(region string)) {
	for _, r := range []*remoteRegion{w.us, w.ap} {
		if r.cut.Load() {
			continue
		}
		if has, _ := r.Arrive("eu", true, id, payload); has {
			time.AfterFunc(r.roundTrip, func() { held(r.name); held(r.name) }) // as two owners would
		}
	}
}

func (w *threeRegions) cutOff(cut bool) {
	w.us.cut.Store(cut)
	w.ap.cut.Store(cut)
}

func addWith(key string, want store.Durability) Request {
	return Request{Key: key, Durability: want, Steps: stepsOf([]rules.Command{addN("A", 1)})}
}

func TestWritesWaitForRegionsConcurrently(t *testing.T) {
	for _, test := range []struct {
		want    store.Durability
		takes   time.Duration
		reached string
	}{
		{store.Default, 0, "peers=2"},
		{store.InRegions(1), 0, "peers=2; regions=1"},
		{store.InRegions(2), 80 * time.Millisecond, "peers=2; regions=2"},
		{store.Database | store.InRegions(2), 80 * time.Millisecond, "database; regions=2"},
		{store.Database | store.AllRegions, 200 * time.Millisecond, "database; regions=3"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := create(t, newThreeRegions(t, Options{}).eu)
			var writers sync.WaitGroup
			for i := range 10 { // every second request is a retry
				writers.Go(func() {
					began := time.Now()
					r, err := c.try(addWith(fmt.Sprint(i/2), test.want))
					if took := time.Since(began); err != nil || took != test.takes || r.Reached.String() != test.reached {
						t.Errorf("%v: write %d reached %v after %v: %v", test.want, i, r.Reached, took, err)
					}
				})
				synctest.Sleep(time.Millisecond)
			}
			writers.Wait()
			c.want("A=5")
		})
	}
}

func TestRemoteRegionHoldsTheWritesBase(t *testing.T) {
	for _, had := range []string{"nothing", "fragments", "a row", "the cart in memory"} {
		t.Run(had, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newThreeRegions(t, Options{})
				w.cutOff(had == "nothing")
				c := create(t, w.eu, addN("B", 1), addN("C", 1))
				synctest.Sleep(2 * outboundDelay)
				switch had {
				case "a row":
					synctest.Sleep(10 * time.Second)
				case "the cart in memory":
					c.at(w.us.Service).read()
				}
				w.cutOff(true)
				c.do(setN("B", 0), setN("C", 5))
				synctest.Sleep(2 * outboundDelay)
				w.cutOff(false)
				wantTakes(t, w.us.roundTrip, func() { c.request(addWith("", store.InRegions(2))) })
				c.at(w.us.Service).want(linesOf(c.read()))
			})
		})
	}
}

func TestConfirmedWritesLeaveNothingToRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newThreeRegions(t, Options{})
		c := create(t, w.eu)
		for range 10 {
			c.do(setN("A", 2))
			c.request(addWith("", store.InRegions(2)))
			if *w.eu.Digests() != *w.us.Digests() {
				t.Fatal("the digests differ")
			}
		}
		synctest.Sleep(10 * time.Second)
		c.at(w.us.Service).want("A=3")
	})
}

func TestWriteStaysWhenRegionsAreUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newThreeRegions(t, Options{})
		c := create(t, w.eu)
		wantNotDurable := func(want store.Durability, after time.Duration) {
			t.Helper()
			wantTakes(t, after, func() {
				_, err := c.try(addWith("k", want))
				wantReason(t, err, rules.NotDurable)
			})
			c.want("A=1")
		}
		w.ap.cut.Store(true)
		wantNotDurable(store.AllRegions, confirmTries*confirmWait)
		wantNotDurable(store.AllRegions, confirmTries*confirmWait) // the retry
		wantNotDurable(store.InRegions(4), 0)

		time.AfterFunc(confirmWait/2, func() { w.cutOff(false) })
		if r := c.request(addWith("k", store.AllRegions)); !r.Replayed || r.Reached.Regions != 3 {
			t.Errorf("%+v", r)
		}
		c.at(w.ap.Service).want("A=1")
	})
}

func TestStandaloneNodeIsOneRegion(t *testing.T) {
	c := create(t, start(t, Options{Store: newFakeStore()}))
	if r := c.request(addWith("", store.AllRegions)); r.Reached != (store.Reached{Database: true, Regions: 1}) {
		t.Errorf("reached %v, want the database and one region", r.Reached)
	}
	_, err := c.try(addWith("", store.InRegions(2)))
	wantReason(t, err, rules.NotDurable)
}

func TestCreationAndErasureWaitForRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, trusted := newThreeRegions(t, Options{}), Access{Trusted: true}
		for _, cut := range []bool{false, true} {
			id, _, r, err := w.eu.Create(t.Context(), trusted, "EUR", nil, store.InRegions(2))
			if _, there := w.us.Read(t.Context(), id, trusted, nil); err != nil || there != nil || r.Reached.Regions != 2 {
				t.Fatalf("Create reached %v with error %v, and the remote read returned %v; want two regions and no errors", r.Reached, err, there)
			}
			w.cutOff(cut)
			q := &Request{Cart: id, Access: trusted, Durability: store.InRegions(2)}
			reached, err := w.eu.Erase(t.Context(), q)
			if cut { // a retry gets not-found only once the remote region has the tombstone
				wantReason(t, err, rules.NotDurable)
				_, err = w.eu.Erase(t.Context(), q)
				wantReason(t, err, rules.NotDurable)
				w.cutOff(false)
				_, err = w.eu.Erase(t.Context(), q)
				wantReason(t, err, rules.NotFound)
			} else if err != nil || reached.Regions != 2 {
				t.Errorf("Erase reached %v with error %v, want two regions", reached, err)
			}
			_, err = w.us.Read(t.Context(), id, trusted, nil)
			wantReason(t, err, rules.NotFound)
		}
	})
}

func TestMergeAndErasureOfACustomerWaitForRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newThreeRegions(t, Options{CustomerKey: func() (*rules.CustomerKey, error) { return &rules.CustomerKey{1}, nil }})
		w.setRemoteNodes(0) // so that only CrossAndConfirm reaches the remote regions
		guest := create(t, w.eu, addN("A", 1))
		wantTakes(t, w.us.roundTrip, func() {
			r, err := w.eu.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest.id, Token: &guest.token, Durability: store.InRegions(2)})
			if err != nil || r.Reached.Regions != 2 {
				t.Fatalf("Merge reached %v with error %v, want two regions", r.Reached, err)
			}
			if customerCart, err := w.us.Read(t.Context(), r.Cart, Access{Trusted: true}, nil); err != nil || linesOf(customerCart) != "A=1" {
				t.Errorf("the remote region has %s, %v; want A=1", dumpOf(customerCart), err)
			}
		})
		guest.at(w.us.Service).wantError(rules.Merged, addN("A", 1))
		wantTakes(t, 2*w.us.roundTrip, func() { // first the guest cart, then the customer cart
			if reached, err := w.eu.EraseCustomer(t.Context(), "ann", store.InRegions(2)); err != nil || reached.Regions != 2 {
				t.Errorf("EraseCustomer reached %v with error %v, want two regions", reached, err)
			}
		})
		guest.at(w.us.Service).wantError(rules.NotFound, addN("A", 1))
	})
}

// A repricing has the date of the cart's last change, which may be weeks ago.
func TestRepricingIsNotReportedAsRegionLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now().Add(-24*time.Hour), 1)
		deliver(t, s, x.id, whole(x.states[1]))
		by := author{t, 78, time.Now()}.editor()
		by.Catalogue = new(rules.Catalogue)
		if err := by.Catalogue.Put("A", rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}); err != nil {
			t.Fatal(err)
		}
		catalogs := rules.Catalogs{File: by.Catalogue}
		check := catalogs.Check(x.states[1], false)
		if held, _ := s.Arrive("us", true, x.id, payload(by.Reprice(x.states[1], catalogs, &check))); !held {
			t.Fatal("the repricing was rejected")
		}
		if lag := s.Stats().Abroad["us"]; lag.Recent != 0 {
			t.Errorf("the lag is %v, want 0", lag.Recent)
		}
	})
}
