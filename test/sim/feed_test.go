package sim

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// TestFeed is like TestCustomers, with a consumer of the feed in each region, and a shop that has its own checkout.
func TestFeed(t *testing.T) {
	t.Setenv("LOG", string(logAll))
	sum, complete := simulate(t, 20, func(w *world) {
		w.addCustomers()
		w.script = w.directFeed
	})
	for _, name := range []string{
		"merges", "erasures", "crashes", "regions cut off", "log gaps", "commits out of order", "database restarts",
		"sales", "sales after a login", "feed restarts", "erased copies", "stale copies",
	} {
		if complete && sum[name] == 0 {
			t.Errorf("no run had %s", name)
		}
	}
}

// directFeed is the script of a TestFeed run.
func (w *world) directFeed() {
	w.plan.clocks, w.plan.lag, w.plan.memory = false, 0, 1<<30
	var consumers []*consumer
	for _, r := range w.regions {
		r.database.staleRate = 0
		w.bootRegion(r)
		c := newConsumer(r)
		consumers = append(consumers, c)
		w.startFault(func(*world) { c.follow() })
	}
	for _, c := range w.customers {
		w.startFault(func(*world) { c.checkOutRepeatedly() })
	}
	w.startFault(func(*world) { w.sleepBetween(0, w.plan.trouble); w.customers[1].erase() })
	w.startFault((*world).disturbLogs)

	w.shopUnderFaults(w.regions[0])
	w.audit("all faults ended")
	w.sleep(releaseTimeout, nil)
	for _, c := range consumers {
		c.wantEqual("all faults ended")
	}

	w.plan.smallPages = false
	newConsumer(w.regions[0]).passSlowly()
	consumers[0].loseShownState()
}

// disturbLogs trims logs, holds transactions open and restarts databases, until shopping ends.
func (w *world) disturbLogs() {
	for w.sleepBetween(0, 4*time.Second); w.shopping; w.sleepBetween(0, 4*time.Second) {
		switch w.rand.IntN(3) {
		case 0:
			w.trimEarly()
		case 1:
			w.startFault((*world).longTransaction)
		default:
			d := w.anyRegion().database
			w.trace("%s restarts", d.name)
			w.count["database restarts"]++
			d.restart()
		}
	}
}

// checkOutRepeatedly orders the latest guest carts in the shop's own checkout, until shopping ends.
func (c *customer) checkOutRepeatedly() {
	for w := c.world; w.shopping && !w.failed(); w.sleepBetween(0, time.Second) {
		if len(c.guests) > 0 {
			c.checkOut(c.guests[len(c.guests)-1])
		}
	}
}

// checkOut orders what a guest has seen, and removes it once it is paid. The guest may log in meanwhile.
func (c *customer) checkOut(guest *deviceCart) {
	w, ordered := c.world, guest.seen
	if ordered == nil {
		return
	}
	w.sleepBetween(0, 2*time.Second)

	q := &cart.Request{
		Cart: guest.id, Access: cart.Access{Trusted: true}, FromBackEnd: true,
		Context: rules.ContextOf(ordered.VV), Steps: []rules.Step{{Command: rules.Clear{}}},
	}
	reason := w.retryUntilFinal("remove the order of "+guest.id.String(), func(ctx context.Context, s *cart.Service) error {
		result, err := s.Execute(ctx, q)
		if result.MergedInto != (rules.ID{}) {
			w.count["sales after a login"]++
		}
		return err
	})
	if reason == rules.Merged {
		w.fail("resurfaced", "the order of %v stays in the cart after a login", guest.id)
	}
	if reason != "" {
		return
	}

	w.count["sales"]++
	for _, l := range ordered.Lines {
		if ordered.Quantity(l) > 0 {
			c.products[l.Key].removed = true
		}
	}
}

// consumer keeps a copy of a region's carts, as the OpenAPI file describes.
type consumer struct {
	world  *world
	region *region
	cursor string
	copies map[rules.ID]*crdt.State
	stale  map[rules.ID]*crdt.State // the copies that the current pass has not confirmed
}

func newConsumer(r *region) *consumer {
	return &consumer{world: r.database.world, region: r, copies: make(map[rules.ID]*crdt.State)}
}

// follow polls until shopping ends. Its small pages and pauses let it fall behind.
func (c *consumer) follow() {
	w := c.world
	for w.shopping && !w.failed() {
		page, _ := c.poll([]int{1, 1, 2, 3, cart.MaxPage}[w.rand.IntN(5)])
		switch {
		case w.rand.IntN(40) == 0:
			w.sleepBetween(0, 3*time.Second)
		case page.More:
			w.sleepBetween(0, 50*time.Millisecond)
		default:
			w.sleepBetween(0, 300*time.Millisecond)
		}
	}
}

// poll requests a page from a random node, and applies it. If the page is the last, the copy must have all that was stored
// before the request.
func (c *consumer) poll(limit int) (page cart.ChangePage, ok bool) {
	w, d := c.world, c.region.database
	live := c.region.live()
	if len(live) == 0 {
		return page, false
	}

	before, n := d.states(), live[w.rand.IntN(len(live))]
	err := w.runRequest(n, func(ctx context.Context, s *cart.Service) (err error) {
		page, err = s.Changes(ctx, c.cursor, limit)
		return err
	})
	w.trace("feed at %s: %d carts, %d erased, more %v, restarted %v, pass ended %v: %v",
		n.name(), len(page.Carts), len(page.Erased), page.More, page.Restarted, page.PassEnded, err)
	if err != nil {
		if reasonOf(err) == rules.FeedUnsupported {
			w.fail("feed", "a healthy setup has no feed: %v", err)
		}
		return cart.ChangePage{}, false
	}

	c.apply(page)
	if missed := c.missing(before); !page.More && missed != "" {
		w.fail("feed", "the consumer of %s has caught up, but %s", d.name, missed)
	}
	return page, true
}

func (c *consumer) apply(page cart.ChangePage) {
	count := c.world.count
	if page.Restarted {
		count["feed restarts"]++
		c.stale = maps.Clone(c.copies)
	}

	for _, found := range page.Carts {
		c.copies[found.ID] = found.State
		delete(c.stale, found.ID)
	}
	for _, id := range page.Erased {
		if c.copies[id] != nil {
			count["erased copies"]++
		}
		delete(c.copies, id)
		delete(c.stale, id)
	}

	if page.PassEnded {
		count["stale copies"] += len(c.stale)
		for id := range c.stale {
			delete(c.copies, id)
		}
		c.stale = nil
	}
	c.cursor = page.Next
}

// states returns the stored carts, including tombstones.
func (d *database) states() map[rules.ID]*crdt.State {
	states := make(map[rules.ID]*crdt.State)
	for id := range d.rows {
		if state := d.last(id).state; state != nil {
			states[id] = state
		}
	}
	return states
}

// missing describes a change or an erasure in stored that the copy lacks, or returns "".
func (c *consumer) missing(stored map[rules.ID]*crdt.State) string {
	for id, state := range stored {
		copied := c.copies[id]
		switch current := c.region.database.last(id).state; {
		case state.Erased && copied != nil:
			return fmt.Sprintf("it has the erased cart %v", id)
		case current.Erased:
		case state.Lifetime.Created == 0: // a later event was saved before the cart's first one
		case copied == nil || !copied.VV.Descends(state.VV):
			return fmt.Sprintf("it lacks a change of %v", id)
		}
	}
	return ""
}

// catchUp polls until the feed has no more pages.
func (c *consumer) catchUp() {
	w := c.world
	caughtUp := w.until(time.Minute, func() bool {
		page, ok := c.poll(1 + w.rand.IntN(20))
		return ok && !page.More
	})
	if !caughtUp {
		w.fail("feed", "the consumer of %s does not catch up", c.region.database.name)
	}
}

// wantEqual catches up with a database that no longer changes, and requires that the copy has nothing else.
func (c *consumer) wantEqual(after string) {
	c.catchUp()
	d := c.region.database
	for id, copied := range c.copies {
		if !sameVersion(copied, d.last(id).state) {
			c.world.fail("feed", "after %s, the copy of %v differs from the cart in %s", after, id, d.name)
		}
	}
}

// addAndSave adds a product to a cart, and waits until all regions have saved it.
func (c *customer) addAndSave(b *deviceCart) {
	c.add(b)
	c.world.sleep(2*time.Second, nil)
}

// passSlowly makes a first pass that takes longer than the log is kept. It must end without a restart.
func (c *consumer) passSlowly() {
	const carts, pageSize, logAge = 30, 4, 7 * time.Second
	w, ann := c.world, c.world.customers[0]
	for range carts {
		ann.createGuestCart()
	}
	w.sleep(releaseTimeout, nil)

	for page, _ := c.poll(pageSize); !page.PassEnded && !w.failed(); page, _ = c.poll(pageSize) {
		if page.Restarted {
			w.fail("feed", "a pass that keeps up with the log has restarted")
		}
		ann.addAndSave(ann.customerCart())
		c.region.database.trim(logAge)
	}
}

// loseShownState restores all databases to a backup that has everything up to the consumer's cursor, but not the later state
// that its last page has shown. The backup also lacks a cart that the consumer has.
func (c *consumer) loseShownState() {
	w, ann := c.world, c.world.customers[0]
	w.sleep(releaseTimeout, nil)
	c.catchUp()

	ann.addAndSave(ann.customerCart())
	var backups []*backup
	for _, r := range w.regions {
		backups = append(backups, r.database.backUp())
	}
	ann.addAndSave(ann.customerCart())
	ann.createGuestCart()
	w.sleep(saveTimeout, nil)

	if w.seed%2 == 0 {
		c.poll(1)
	} else {
		c.catchUp()
	}

	w.haltRegions(w.regions...)
	for i, r := range w.regions {
		r.database.restore(backups[i])
		w.bootRegion(r)
	}
	w.sleep(rejoinTimeout+releaseTimeout, nil)
	c.wantEqual("the restore")
}
