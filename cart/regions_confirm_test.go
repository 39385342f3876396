package cart

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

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
	o.Store, o.Shared, o.Replicator = newFakeStore(), true, w
	w.eu = start(t, o)
	return w
}

func (*threeRegions) Regions() int { return 3 }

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
				time.Sleep(time.Millisecond)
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
				time.Sleep(2 * outboundDelay)
				switch had {
				case "a row":
					time.Sleep(10 * time.Second)
				case "the cart in memory":
					c.at(w.us.Service).read()
				}
				w.cutOff(true)
				c.do(setN("B", 0), setN("C", 5))
				time.Sleep(2 * outboundDelay)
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
		time.Sleep(10 * time.Second)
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
