package api

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/store"
)

// replicator fakes a region whose peers acknowledge every change.
type replicator struct {
	cart.NoPeers

	peers atomic.Int64
	skew  atomic.Int64 // this node's clock skew, as measured by the peers
}

func (f *replicator) Replicate(_ [16]byte, _ []byte, held func(uint64)) {
	peers := uint64(f.peers.Load())
	go func() {
		for peer := range peers {
			held(peer + 1)
		}
	}()
}

func (f *replicator) Peers() int      { return int(f.peers.Load()) }
func (*replicator) Alive(uint64) bool { return true }

func (f *replicator) ClockSkew() (time.Duration, bool) {
	skew := time.Duration(f.skew.Load())
	return skew, skew != 0
}

// writes returns one request for each kind of write, as its method, path relative to the cart, and body.
func writes(line string) [][3]string {
	return [][3]string{
		{"POST", "/line-items", `{"sku":"B"}`},
		{"PATCH", "", `{"note":"hi"}`},
		{"PATCH", "/line-items/" + line, `{"quantity":3}`},
		{"POST", "/operations", `{"operations":[{"type":"add","sku":"C"}]}`},
		{"PUT", "/discount-codes/SPRING", ``},
		{"DELETE", "/discount-codes/SPRING", ``},
		{"DELETE", "/line-items/" + line, ``},
		{"DELETE", "/line-items", ``},
		{"DELETE", "", ``},
	}
}

// A write reports the durability that it reached, which is "database" if the client asked for that. The test clock is
// frozen, so no background flush reaches the database.
func TestDurability(t *testing.T) {
	for _, test := range []struct {
		name    string
		peers   int64 // 0 for a standalone node
		shared  bool
		asks    string
		answers []string
	}{
		{"alone", 0, false, "default", []string{"database"}},
		{"alone, database durability", 0, false, "database", []string{"database"}},
		{"one peer", 1, true, "default", []string{"peers=2"}},
		{"one peer, database durability", 1, true, "database", []string{"database"}},
		{"four peers", 4, true, "default", []string{"peers=2", "peers=3", "peers=4", "peers=5"}},
		{"one peer, local stores", 1, false, "default", []string{"peers=2"}},
		{"one peer, local stores, database durability", 1, false, "database", []string{"peers=2"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			region := &replicator{}
			region.peers.Store(test.peers)
			s := open(t, dev, func(_ *Options, o *cart.Options) {
				if test.shared {
					shareStore(nil, o)
				}
				if test.peers > 0 {
					o.Replicator = region
				}
			})
			check := func(what string, a response) {
				t.Helper()
				if got := a.header.Get("Cart-Durability"); !slices.Contains(test.answers, got) {
					t.Errorf("%s: Cart-Durability is %q, want one of %q", what, got, test.answers)
				}
			}
			const asks = "Cart-Durability"
			a := s.do("POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"A"}]}`, asks, test.asks).want(http.StatusCreated)
			check("create", a)
			c := a.cart()
			path := "/v1/carts/" + c.ID
			for _, w := range writes(c.LineItems[0].ID) {
				a := s.do(w[0], path+w[1], w[2], asks, test.asks)
				if a.status >= 300 {
					t.Fatalf("%s %s: %d %s", w[0], w[1], a.status, a.body)
				}
				check(w[0]+" "+w[1], a)
				if w[0] == "POST" {
					if got := s.do("GET", path, "").want(http.StatusOK).header.Get("Cart-Durability"); got != "" {
						t.Errorf("a read returned Cart-Durability %q", got)
					}
				}
			}
		})
	}
}

// A replay also waits for the durability that it requests.
func TestDurabilityOfReplay(t *testing.T) {
	region := &replicator{}
	region.peers.Store(1)
	s := open(t, dev, shareStore, func(_ *Options, o *cart.Options) { o.Replicator = region })
	c := s.create(`{"currency":"EUR"}`)
	for _, step := range [][2]string{{"default", "peers=2"}, {"default", "peers=2"}, {"database", "database"}} {
		a := s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "Idempotency-Key", "one", "Cart-Durability", step[0]).want(http.StatusOK)
		if got := a.header.Get("Cart-Durability"); got != step[1] {
			t.Errorf("%s: Cart-Durability is %q, want %q", step[0], got, step[1])
		}
	}
}

// A node with a skewed clock rejects writes, and its error says that nothing was changed. Requests that need no
// timestamp still work.
func TestWritesDuringClockSkew(t *testing.T) {
	region := &replicator{}
	region.peers.Store(1)
	began, later := time.Now(), new(atomic.Int64)
	s := open(t, dev, func(_ *Options, o *cart.Options) {
		o.Replicator = region
		o.Elapsed = func() time.Duration { return time.Since(began) + time.Duration(later.Load()) }
	})
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	before := s.do("GET", c.path, "").want(http.StatusOK)
	region.skew.Store(int64(time.Hour))
	later.Store(int64(time.Minute)) // expire the cached skew check
	for _, w := range append(writes(c.LineItems[0].ID), [3]string{"POST", "", `{"currency":"EUR"}`}) {
		path := c.path + w[1]
		switch {
		case w[0] == "POST" && w[1] == "":
			path = "/v1/carts"
		case w[0] == "DELETE" && !strings.HasPrefix(w[1], "/line-items"): // erasing the cart and removing an absent code need no timestamp
			continue
		}
		a := s.do(w[0], path, w[2])
		a.wantProblem(http.StatusServiceUnavailable, "not-durable", "")
		if message := a.problem().Detail; !strings.Contains(message, "clock") || !strings.Contains(message, "nothing was changed") || a.header.Get("Retry-After") != "1" {
			t.Errorf("%s %s: %v %s", w[0], w[1], a.header, a.body)
		}
	}
	if a := s.do("GET", c.path, "").want(http.StatusOK); !bytes.Equal(a.body, before.body) {
		t.Errorf("got %s, want %s", a.body, before.body)
	}
	s.do("DELETE", c.path, "").want(http.StatusNoContent)
}

// Every write rejects an invalid Cart-Durability and changes nothing.
func TestUnknownDurability(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	for _, value := range []string{"", "Database", "peers=2", "database,default", "default "} {
		s.do("POST", "/v1/carts", `{"currency":"EUR"}`, "Cart-Durability", value).wantProblem(http.StatusBadRequest, "malformed-request", "")
		for _, w := range writes(c.LineItems[0].ID) {
			s.do(w[0], c.path+w[1], w[2], "Cart-Durability", value).wantProblem(http.StatusBadRequest, "malformed-request", "")
		}
	}
	if a := s.do("GET", c.path, ""); a.header.Get("ETag") == "" || len(a.cart().LineItems) != 1 || a.cart().Note != nil {
		t.Errorf("a rejected write changed the cart: %s", a.body)
	}
}

// shrunkenCluster is a replicator that cannot reach any remote region.
type shrunkenCluster struct {
	replicator
	remaining, forgotten int
}

func (r *shrunkenCluster) RegionCounts() (remaining, forgotten int) { return r.remaining, r.forgotten }

func TestDefaultDurabilityFallsBackToRemainingRegions(t *testing.T) {
	const rejected = ""
	for _, test := range []struct {
		configured           store.Durability
		remaining, forgotten int
		forwarded, reached   string
	}{
		{store.InRegions(2), 1, 1, "regions=1", "peers=2; regions=1"},
		{store.Database | store.InRegions(3), 1, 2, "database; regions=1", "database; regions=1"},
		{store.InRegions(2), 1, 0, "regions=2", rejected}, // no remote region has been discovered yet
		{store.InRegions(2), 2, 0, "regions=2", rejected},
		{store.InRegions(2), 3, 1, "regions=2", rejected},
		{store.InRegions(3), 2, 1, "regions=2", rejected},
		{store.InRegions(3), 1, 1, "regions=2", rejected},
	} {
		t.Run(fmt.Sprintf("%v, %d remain, %d forgotten", test.configured, test.remaining, test.forgotten), func(t *testing.T) {
			region := &shrunkenCluster{remaining: test.remaining, forgotten: test.forgotten}
			region.peers.Store(1)
			s := open(t, dev, shareStore, func(o *Options, c *cart.Options) {
				o.Durability, c.Replicator = test.configured, region
			})
			path := "/v1/carts/" + s.do("POST", "/v1/carts", `{"currency":"EUR"}`, "Cart-Durability", "default").cart().ID + lineItemsPath
			owner := &handlerOwner{Handler: s.handler}
			for _, at := range []*shop{s, s.with(func(o *Options) { o.Forwarder = owners{owner} })} {
				a := at.do("POST", path, `{"sku":"A"}`)
				if test.reached == rejected {
					a.wantProblem(http.StatusServiceUnavailable, "not-durable", "")
				} else if got := a.want(http.StatusOK).header.Get("Cart-Durability"); got != test.reached {
					t.Errorf("Cart-Durability is %q, want %q", got, test.reached)
				}
				at.do("POST", path, `{"sku":"A"}`, "Cart-Durability", "regions=2").wantProblem(http.StatusServiceUnavailable, "not-durable", "")
			}
			if got := owner.seen[0].Header.Get("Cart-Durability"); got != test.forwarded {
				t.Errorf("the owner was asked for %q, want %q", got, test.forwarded)
			}
		})
	}
}

func TestDurabilityInRegions(t *testing.T) {
	m := openFullShop(t)
	c := m.cartScene()
	owner := &handlerOwner{Handler: m.handler}
	byDefault := func(f Forwarder) *shop {
		return m.with(func(o *Options) { o.Durability, o.Forwarder = store.AllRegions, f })
	}
	for i, test := range []struct {
		at             *shop
		asked, reached string
	}{
		{m.shop, "regions=all", "database; regions=1"},
		{m.shop, "database; regions=1", "database; regions=1"},
		{byDefault(nil), "", "database; regions=1"},
		{byDefault(nil), "default", "database"},
		{byDefault(owners{owner}), "", "database; regions=1"},
	} {
		headers := c.credentials
		if test.asked != "" {
			headers = append(headers, "Cart-Durability", test.asked)
		}
		if got := test.at.do("POST", c.path+lineItemsPath, `{"sku":"A"}`, headers...).want(200).header.Get("Cart-Durability"); got != test.reached {
			t.Errorf("case %d: got %q, want %q", i, got, test.reached)
		}
	}
	if len(owner.seen) != 1 {
		t.Errorf("the owner got %d requests, want 1", len(owner.seen))
	}
	for _, asked := range []string{"regions=0", "regions=65", "regions=", "regions=two"} {
		m.do("PATCH", c.path, `{}`, append(c.credentials, "Cart-Durability", asked)...).wantProblem(400, "malformed-request", "")
	}
	m.do("PATCH", c.path, `{"note":"x"}`, append(c.credentials, "Cart-Durability", "regions=2")...).wantProblem(503, "not-durable", "")
	if m.do("GET", c.path, "", c.credentials...).cart().Note == nil {
		t.Error("the write that reached too few regions was lost")
	}
}
