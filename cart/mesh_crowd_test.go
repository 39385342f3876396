package cart

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	smallBudget = 64 << 10
	largeBudget = 64 << 20
	// commitsFail is long enough for a commit to fail at every owner of a cart, even if the database hangs.
	commitsFail = 5 * time.Second
)

// startWithBudgets adds a node for each budget to a region that has no others, and waits until the nodes are in sync.
func (r *meshRegion) startWithBudgets(budgets ...int64) *meshRegion {
	r.alone = true
	for _, budget := range budgets {
		r.memory = budget
		r.start(1)
	}
	synctest.Sleep(3 * time.Second)
	return r
}

// setStores changes the condition of the region's database, or of all its local stores.
func (r *meshRegion) setStores(c condition) {
	for _, n := range r.nodes {
		n.store.db.set(c)
	}
}

// crowd writes to a few carts of a region, and records the acknowledged adds.
type crowd struct {
	t      *testing.T
	region *meshRegion
	carts  []*client // each at the node that created it
	round  int

	mu    sync.Mutex
	acked map[rules.ID][]string // SKUs
}

// newCrowd creates two carts at each node of r, and loads them at all nodes.
func newCrowd(t *testing.T, r *meshRegion) *crowd {
	w := &crowd{t: t, region: r, acked: make(map[rules.ID][]string)}
	for i := range 2 * len(r.nodes) {
		c := create(t, r.nodes[i%len(r.nodes)].Service, addN("A", 1))
		synctest.Sleep(100 * time.Millisecond)
		for _, n := range r.nodes {
			c.at(n.Service).want("A=1")
		}
		w.carts = append(w.carts, c)
	}
	return w
}

// addToAll adds a new line to all carts at once, and returns how many adds were acknowledged.
func (w *crowd) addToAll() (acked int) {
	w.round++
	sku := fmt.Sprintf("%0100d", w.round)
	var adds sync.WaitGroup
	for _, c := range w.carts {
		adds.Go(func() {
			if _, err := c.try(Request{Key: sku, Steps: []rules.Step{{Command: addN(sku, 1)}}}); err != nil {
				return
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.acked[c.id] = append(w.acked[c.id], sku)
			acked++
		})
	}
	adds.Wait()
	return acked
}

// fill takes the stores down, and adds until no add is acknowledged.
func (w *crowd) fill(outage condition) {
	w.t.Helper()
	w.region.setStores(outage)
	w.addToAll()
	synctest.Sleep(commitsFail)
	for w.addToAll() > 0 {
		if w.round > 400 {
			w.t.Fatal("the nodes do not become full")
		}
	}
	synctest.Sleep(2 * tick)
}

// memory returns the counted bytes of all nodes.
func (w *crowd) memory() (bytes int64) {
	for _, n := range w.region.nodes {
		bytes += n.Stats().Memory
	}
	return bytes
}

// wantRecovery ends the outage, and checks that every node has every acknowledged add and accepts writes again.
func (w *crowd) wantRecovery() {
	w.t.Helper()
	w.region.setStores(databaseUp)
	synctest.Sleep(3 * resendAfter)

	for _, n := range w.region.nodes {
		if n.Stats().MemoryFull {
			w.t.Errorf("%s still reports full memory", n.member.Name)
		}
		for _, c := range w.carts {
			state := c.at(n.Service).request(Request{Durability: store.Database, Steps: []rules.Step{{Command: addN("A", 1)}}}).State
			for _, sku := range w.acked[c.id] {
				if quantityOf(state, sku) != 1 {
					w.t.Fatalf("%s has lost the acknowledged add of %s", n.member.Name, sku)
				}
			}
			synctest.Sleep(100 * time.Millisecond) // the carts no longer fit together, so let the peers learn that this one is saved
		}
		checkMemory(w.t, n.Service)
	}
}

// addLines returns commands that add n distinct lines.
func addLines(first, n int) (commands []rules.Command) {
	for i := range n {
		commands = append(commands, addN(fmt.Sprint("P-", first+i), 1))
	}
	return commands
}

// createLong creates a cart of 400 lines.
func createLong(t *testing.T, s *Service) *client {
	c := create(t, s)
	for first := 0; first < 400; first += 100 {
		c.do(addLines(first, 100)...)
	}
	return c
}

// failWrites starts n concurrent adds, and checks that they all fail as not durable.
func (c *client) failWrites(n int) {
	c.t.Helper()
	var adds []<-chan response
	for range n {
		adds = append(adds, c.begin("", addN("A", 1)))
	}
	for _, add := range adds {
		wantReason(c.t, (<-add).err, rules.NotDurable)
	}
}
