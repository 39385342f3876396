package cart

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func startSmallRegion(t *testing.T) *meshRegion {
	return newMesh(t).region("eu").startWithBudgets(smallBudget, smallBudget, smallBudget)
}

// wantRejectedAtOnce checks that an add fails without a wait or an effect, and that the error names the cause.
func (c *client) wantRejectedAtOnce(t *testing.T, cause string) {
	t.Helper()
	before := inspect(c.s, c.id).Latest
	wantTakes(t, 0, func() {
		if err := c.errorOf(rules.NotDurable, addN("A", 1)); !strings.Contains(err.Detail, cause) {
			t.Errorf("got %q, want it to name %q", err.Detail, cause)
		}
	})
	if inspect(c.s, c.id).Latest != before {
		t.Error("the node has kept a rejected write")
	}
}

func TestFullClusterKeepsNoRejectedWrite(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		r := startSmallRegion(t)
		w := newCrowd(t, r)
		w.fill(outage)

		for _, c := range w.carts {
			c.wantRejectedAtOnce(t, "memory budget")
		}
		for _, n := range r.nodes {
			_, _, _, err := n.Create(t.Context(), Access{}, "EUR", nil, store.Default)
			wantReason(t, err, rules.ServiceOverCapacity)

			stats := n.Stats()
			if !stats.MemoryFull {
				t.Errorf("%s does not report full memory", n.member.Name)
			}
			if stats.Refused.OverMemory > 0 || stats.UnderReplicated > 0 {
				t.Errorf("%s rejected %d changes of its peers, and has %d blocked carts", n.member.Name, stats.Refused.OverMemory, stats.UnderReplicated)
			}
		}
		w.wantRecovery()
	})
}

func TestWritesResumeAfterFullMemory(t *testing.T) {
	equal := []int64{smallBudget, smallBudget, smallBudget}
	oneLarge := []int64{largeBudget, smallBudget, smallBudget}
	oneSmall := []int64{largeBudget, largeBudget, smallBudget}
	for name, tc := range map[string]struct {
		budgets     []int64
		tolerate    int
		localStores bool
	}{
		"unequal budgets":                   {budgets: oneLarge},
		"tolerate 2":                        {budgets: equal, tolerate: 2},
		"tolerate 2, unequal budgets":       {budgets: oneSmall, tolerate: 2},
		"local stores":                      {budgets: equal, localStores: true},
		"local stores, unequal budgets":     {budgets: oneLarge, localStores: true},
		"local stores, tolerate 2, unequal": {budgets: oneSmall, tolerate: 2, localStores: true},
	} {
		inBubble(t, name, func(t *testing.T) {
			r := newMesh(t).region("eu")
			r.tolerate, r.localStores = tc.tolerate, tc.localStores
			w := newCrowd(t, r.startWithBudgets(tc.budgets...))
			w.fill(databaseDead)
			for _, c := range w.carts {
				c.failWrites(maxFailedEdits)
			}

			before := w.memory()
			for range 5 {
				w.addToAll()
			}
			synctest.Sleep(resendAfter)
			if after := w.memory(); after > before {
				t.Errorf("rejected writes grew the nodes from %d to %d bytes", before, after)
			}
			w.wantRecovery()
		})
	}
}

type largeRendering struct{}

func (largeRendering) Size() int { return smallBudget }

func TestFullNodeServesAllButEdits(t *testing.T) {
	requests := map[string]func(t *testing.T, c, customer *client) error{
		"read": func(t *testing.T, c, _ *client) error {
			before := c.s.Stats().Memory
			_, err := c.s.Render(t.Context(), c.id, c.access(), nil, func(rules.ID, *crdt.State) Rendering { return largeRendering{} })
			if c.s.Stats().Memory > before {
				t.Error("a read has grown a full node")
			}
			return err
		},
		"replay": func(t *testing.T, c, _ *client) error {
			wantReplayed(t, c.keyed("first", addN("A", 1)), true)
			return nil
		},
		"erasure": func(t *testing.T, c, _ *client) error {
			_, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()})
			return err
		},
		"erasure of a customer's cart": func(t *testing.T, _, c *client) error {
			_, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: Access{Customer: "ada"}})
			return err
		},
		"ClearSale": func(t *testing.T, c, _ *client) error {
			_, sold, err := new(rules.View).ReadOffer(c.id, c.read(), c.contextOf(c.read()), true, rules.DefaultLimits)
			if err != nil {
				t.Fatal(err)
			}
			_, err = c.s.ClearSale(t.Context(), c.id, sold)
			c.want("")
			return err
		},
		"ClearPersonal": func(t *testing.T, c, _ *client) error {
			_, err := c.s.ClearPersonal(t.Context(), store.Listed{ID: c.id, State: c.read()}, store.Default)
			if lines := linesOf(inspect(c.s, c.id).Durable); lines != "" {
				t.Errorf("the cart still has %s", lines)
			}
			return err
		},
	}
	for name, request := range requests {
		inBubble(t, name, func(t *testing.T) {
			db := newFakeStore()
			s := New(Options{
				Store: db, Shared: db, Replicator: &promptPeers{fakeReplicator: newFakeReplicator()}, Memory: smallBudget,
				CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
			})
			defer closeWithoutWaiting(t, s)
			db.failCommits(store.ErrUnavailable)

			priced := addN("A", 1)
			priced.Details.UnitPrice = &rules.Money{Amount: 100, Currency: "EUR"}
			c := create(t, s, priced)
			c.keyed("first", addN("A", 1))
			customer := &client{t: t, s: s, id: wantAddAs(t, s, "ada", "A", "A=1")}
			createLong(t, s).do(addLines(400, 100)...)
			synctest.Sleep(commitsFail)
			c.wantRejectedAtOnce(t, "memory budget")

			if err := request(t, c, customer); err != nil {
				t.Error(err)
			}
		})
	}
}

// These nodes exceed their budgets too, but their writes are saved or can displace saved carts.
func TestNodeThatOnlyLooksFullAcceptsEdits(t *testing.T) {
	wantAccepted := func(t *testing.T, c *client) {
		t.Helper()
		if used := c.s.Stats().Memory; used <= smallBudget+smallBudget/8 {
			t.Fatalf("the node uses only %d bytes", used)
		}
		c.do(addN("P-0", 1))
	}
	startRegion := func(t *testing.T) *meshRegion {
		return newMesh(t).region("eu").startWithBudgets(smallBudget, largeBudget, largeBudget)
	}

	inBubble(t, "full of saved carts", func(t *testing.T) {
		r := startRegion(t)
		for range 20 {
			create(t, r.first(), addLines(0, 20)...)
			synctest.Sleep(2 * roundEvery)
		}
		r.db.set(databaseDead)
		c := create(t, r.first())
		synctest.Sleep(commitsFail)

		c.do(addLines(0, 100)...)
		c.do(addLines(100, 100)...)
		wantAccepted(t, c)
		if r.first().Stats().MemoryFull {
			t.Error("the node reports full memory")
		}
	})

	inBubble(t, "slow database", func(t *testing.T) {
		r := startRegion(t)
		r.db.latency.Store(int64(time.Minute))
		c := createLong(t, r.first())
		synctest.Sleep(commitsFail)

		c.do(addLines(400, 100)...)
		wantAccepted(t, c)
	})

	inBubble(t, "a peer saved before its commit timed out", func(t *testing.T) {
		db := newRegionDatabase()
		db.set(databaseHung)
		link := db.connect()
		s := New(Options{Store: link, Shared: link, Replicator: &promptPeers{fakeReplicator: newFakeReplicator()}, Memory: smallBudget})
		defer closeWithoutWaiting(t, s)
		c := createLong(t, s)
		c.do(addLines(400, 100)...)
		synctest.Sleep(time.Second)

		s.Mark(1, c.id, watermark{stored: extentOf(c.read())}.encode())
		synctest.Sleep(commitsFail)
		wantAccepted(t, c)
	})

	inBubble(t, "its peers reach the database", func(t *testing.T) {
		r := startRegion(t)
		r.nodes[0].store.cutOff.Store(true)
		c := createLong(t, r.first())
		synctest.Sleep(20 * time.Second)

		c.do(addLines(400, 100)...)
		wantAccepted(t, c)

		r.db.set(databaseDead)
		synctest.Sleep(12 * time.Second)
		c.wantRejectedAtOnce(t, "memory budget")
	})
}

// A full node's unsaved changes go to its spill file, and its successor may have a smaller budget.
func TestSpilledChangesLoadAboveTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startSmallRegion(t)
		w := newCrowd(t, r)
		w.fill(databaseDead)

		db := newFakeStore()
		release := db.failUnavailable("the database is down")
		successor := start(t, Options{Store: db, Shared: db, Replicator: newFakeReplicator(), Memory: 1 << 10})
		r.first().EachLacking(func(id [16]byte, payload []byte) bool {
			if err := successor.TakeUp(id, payload); err != nil {
				t.Error(err)
			}
			synctest.Sleep(time.Second)
			return true
		})

		release()
		synctest.Sleep(commitsFail)
		for id, skus := range w.acked {
			if slices.ContainsFunc(skus, func(sku string) bool { return quantityOf(db.state(id), sku) != 1 }) {
				t.Errorf("cart %v has lost an acknowledged add", id)
			}
		}
	})
}
