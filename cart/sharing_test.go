package cart

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/lease"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// database is a fakeStore for several standalone nodes.
type database struct {
	*fakeStore
	statements atomic.Int64
}

func newDatabase() *database { return &database{fakeStore: newFakeStore()} }

// connection is one node's access to a database.
type connection struct {
	*fakeStore
	db          *database
	cut         atomic.Bool // loads, commits and heartbeats fail
	noHeartbeat atomic.Bool // only heartbeats fail, which is how a pause looks to the lease
	slowSwap    atomic.Bool // a heartbeat takes time between its read and its write
}

func (c *connection) check(heartbeat bool) error {
	if c.cut.Load() || heartbeat && c.noHeartbeat.Load() {
		return store.ErrUnavailable
	}
	return nil
}

func (c *connection) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if err := c.check(false); err != nil {
		return nil, err
	}
	return c.db.Load(ctx, id)
}

func (c *connection) Absent(ctx context.Context, ids []rules.ID) ([]rules.ID, error) {
	if err := c.check(false); err != nil {
		return nil, err
	}
	return c.db.Absent(ctx, ids)
}

func (c *connection) Commit(ctx context.Context, changes []store.Change) error {
	if err := c.check(false); err != nil {
		return err
	}
	return c.db.Commit(ctx, changes)
}

func (c *connection) Lease(ctx context.Context) ([]byte, error) {
	c.db.statements.Add(1)
	if err := c.check(true); err != nil {
		return nil, err
	}
	return c.db.Lease(ctx)
}

func (c *connection) SwapLease(ctx context.Context, old, next []byte) (bool, error) {
	if c.slowSwap.Load() {
		time.Sleep(time.Millisecond)
	}
	c.db.statements.Add(1)
	if err := c.check(true); err != nil {
		return false, err
	}
	return c.db.SwapLease(ctx, old, next)
}

func (c *connection) VersionsOf(ctx context.Context, ids []rules.ID) ([]store.StoredVersion, error) {
	c.db.statements.Add(1)
	if err := c.check(false); err != nil {
		return nil, err
	}
	return c.db.VersionsOf(ctx, ids)
}

// instance is a standalone node on a database.
type instance struct {
	*Service
	link *connection
	stop func()
}

// launch starts a node without waiting for its admission.
func (db *database) launch(t *testing.T) *instance {
	link := &connection{fakeStore: db.fakeStore, db: db}
	s := New(Options{
		Store: link, Shared: link, FullIndex: true, AuditRate: -1, // so that only the lease keeps the node's carts current
		CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	})
	stop := sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.Close(ctx) // fails if the link is cut
	})
	t.Cleanup(stop)
	return &instance{s, link, stop}
}

func (db *database) start(t *testing.T) *instance {
	n := db.launch(t)
	n.AwaitAdmission(t.Context())
	return n
}

// takeover is long enough for a node to take the lease after the last heartbeat of another.
const takeover = lease.Duration + 2*lease.Interval

// wantFromMemory checks that writing and reading a cart does not read the store, once the cart has been read.
func wantFromMemory(t *testing.T, db *database, c *client) {
	t.Helper()
	c.read()
	before := db.loadsOf(c.id)
	c.do(rules.Touch{})
	makeAllIdle(c.s)
	c.read()
	if db.loadsOf(c.id) != before {
		t.Errorf("a lone node read a resident cart %d times from the store", db.loadsOf(c.id)-before)
	}
}

func TestLoneNodeServesFromMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		var n *instance
		for range 2 { // on a new database, and after a clean stop
			wantTakes(t, 0, func() { n = db.start(t) })
			c := create(t, n.Service, addN("A", 1))
			wantFromMemory(t, db, c)
			if db.loadsOf(c.id) != 0 || n.SharedWithin(time.Hour) {
				t.Errorf("a new cart was read %d times; shared: %v", db.loadsOf(c.id), n.SharedWithin(time.Hour))
			}
			before := db.statements.Load()
			synctest.Sleep(time.Minute + time.Millisecond)
			if got := db.statements.Load() - before; got != 60 {
				t.Errorf("an idle node sent %d statements for its lease in a minute, want 60", got)
			}
			n.stop()
		}
	})
}

func TestOverlappingDeploy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		old := db.start(t)
		c, idle := create(t, old.Service, addN("A", 1)), create(t, old.Service)
		synctest.Sleep(lease.Interval / 10)

		// The old node has not noticed the new one yet.
		next := db.launch(t)
		add := c.at(next.Service).begin("", addN("B", 1))
		wantPending(t, add)
		c.do(addN("A", 1))
		synctest.Sleep(lease.Interval)
		wantResponse(t, add, "A=1 B=1")
		c.want("A=2 B=1")

		idle.at(next.Service).want("")
		makeAllIdle(next.Service)
		idle.do(addN("C", 1))
		c.at(next.Service).want("A=2 B=1")
		wantReplayed(t, c.keyed("retried", addN("A", 1)), false)
		wantReplayed(t, c.at(next.Service).keyed("retried", addN("A", 1)), true)
		c.do(remove("B"))
		old.stop()

		synctest.Sleep(takeover)
		c.at(next.Service).want("A=3")
		idle.at(next.Service).want("C=1")
		wantFromMemory(t, db, c.at(next.Service))
		if next.SharedWithin(0) || !next.SharedWithin(time.Minute) {
			t.Error("SharedWithin does not reflect when the old node stopped")
		}
	})
}

func TestLeaseLapses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		paused := db.start(t)
		c := create(t, paused.Service, addN("A", 1))
		paused.link.noHeartbeat.Store(true)
		var next *instance
		wantTakes(t, lease.Duration, func() { next = db.start(t) })
		c.at(next.Service).do(addN("B", 1))
		c.want("A=1 B=1")

		wantFromMemory(t, db, c.at(next.Service))
		_, err := c.try(Request{Key: "late", Steps: stepsOf([]rules.Command{addN("C", 1)})})
		wantReason(t, err, rules.NotDurable) // the new holder would hide it
		paused.link.slowSwap.Store(true)     // the retry must wait for the whole heartbeat
		paused.link.noHeartbeat.Store(false)
		wantReplayed(t, c.keyed("late", addN("C", 1)), true)
		c.at(next.Service).want("A=1 B=1 C=1")
	})
}

func TestReadsDuringAnOutageNeedALoneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		n := db.start(t)
		c, stale := create(t, n.Service, addN("A", 1)), create(t, n.Service)
		wantUnavailable := func(c *client) {
			t.Helper()
			_, err := n.Read(t.Context(), c.id, c.access(), nil)
			wantReason(t, err, rules.Unavailable)
		}
		outage := func(during func()) {
			n.link.cut.Store(true)
			synctest.Sleep(time.Minute)
			during()
			n.link.cut.Store(false)
			synctest.Sleep(lease.Interval)
		}
		outage(func() { c.want("A=1") })
		wantFromMemory(t, db, c)

		other := db.start(t)
		stale.at(other.Service).do(addN("B", 1))
		outage(func() { wantUnavailable(c) })
		other.stop()
		synctest.Sleep(takeover)
		c.read()
		outage(func() {
			c.want("A=1")
			wantUnavailable(stale)
		})
	})
}

func TestLoadInProgressDoesNotHideANewCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		a, b := db.start(t), db.start(t)
		id := new(rules.CustomerKey).CartID("ann", "EUR", 0)
		late := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error {
			db.hookLoad(nil)
			<-late
			return rules.ErrNotFound
		})
		go func() { _, _ = a.Read(t.Context(), id, annAccess, nil) }()
		synctest.Wait()
		executeAsAnn(t, b.Service, id, addN("A", 1))
		time.AfterFunc(time.Millisecond, func() { close(late) })
		wantAnnCart(t, a.Service, id, "A=1")
	})
}

func TestFollowerSeesAnotherNodesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		a := db.start(t)
		c := create(t, a.Service)
		f, _, err := a.Follow(t.Context(), c.id, c.access(), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		next := func() (*crdt.State, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*lease.Interval)
			defer cancel()
			return f.Next(ctx)
		}
		b := db.start(t)
		before := db.loadsOf(c.id)
		if state, err := next(); state != nil || err != nil || db.loadsOf(c.id) != before {
			t.Fatalf("without a write: got %v, %v and %d loads", state, err, db.loadsOf(c.id)-before)
		}
		c.at(b.Service).do(addN("A", 1))
		if state, err := next(); state == nil || linesOf(state) != "A=1" {
			t.Fatalf("got %s, %v; want A=1", dumpOf(state), err)
		}
		if _, err := b.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
			t.Fatal(err)
		}
		if _, err := next(); !isNotFound(err) {
			t.Errorf("after an erasure: got %v, want ErrNotFound", err)
		}
	})
}

func TestWriteDuringALoginAtAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		a, b := db.start(t), db.start(t)
		guest := create(t, a.Service, addN("A", 1))
		synctest.Sleep(time.Second) // the reviews at startup are over
		merged := make(chan struct{})
		db.hookCommit(func(context.Context, []store.Change) error {
			db.hookCommit(nil)
			<-merged
			return nil
		})
		add := guest.begin("", addN("B", 1))
		mergeIntoAnnCart(t, b.Service, guest)
		synctest.Sleep(time.Second) // b has found nothing to repair
		close(merged)
		wantResponse(t, add, "A=1 B=1")
		synctest.Sleep(time.Second)
		wantAnnCart(t, b.Service, new(rules.CustomerKey).CartID("ann", "EUR", 0), "A=1 B=1")
	})
}

func TestEarlierReleaseOnTheSameDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		c := create(t, start(t, Options{Store: db.fakeStore}), addN("A", 1)) // sends no heartbeats
		db.start(t).stop()
		n := db.start(t) // learns of the upgrade from the record
		upgraded := c.at(n.Service)
		upgraded.want("A=1")
		c.do(addN("A", 1))
		upgraded.want("A=2")
		c.do(addN("A", 1))
		synctest.Sleep(lease.WaryTime + lease.Interval)
		upgraded.want("A=3")
		wantFromMemory(t, db, upgraded)

		// Later, only a context reveals the other writer.
		seen := c.contextOf(c.do(addN("A", 1)).State)
		if state, err := n.Read(t.Context(), c.id, c.access(), seen); err != nil || linesOf(state) != "A=4" {
			t.Fatalf("with a context: got %s, %v; want A=4", dumpOf(state), err)
		}
		c.do(addN("A", 1))
		upgraded.want("A=5")
	})
}

// Nodes start, stop and lose their heartbeats at random, and failovers roll the record back.
func TestAcknowledgedWritesAreVisibleAtAllNodes(t *testing.T) {
	for _, seed := range testutil.Seeds(t, underRace(2, 10)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { shareAtRandom(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func shareAtRandom(t *testing.T, random *rand.Rand) {
	db := newDatabase()
	nodes := []*instance{db.start(t)}
	c := create(t, nodes[0].Service)
	var acknowledged crdt.VV
	for range 300 {
		i := random.IntN(len(nodes))
		switch n := nodes[i]; random.IntN(10) {
		case 0:
			if len(nodes) < 3 {
				nodes = append(nodes, db.launch(t))
			}
		case 1:
			if len(nodes) > 1 {
				n.stop()
				nodes = append(nodes[:i], nodes[i+1:]...)
			}
		case 2:
			n.link.noHeartbeat.Store(random.IntN(2) == 0)
		case 3:
			synctest.Sleep(time.Duration(random.Int64N(int64(takeover))))
		case 4:
			failOver(db, nodes, time.Duration(random.Int64N(int64(takeover))))
		default:
			if result, err := c.at(n.Service).try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})}); err == nil {
				acknowledged = acknowledged.Join(result.State.VV)
			}
		}
		for _, n := range nodes {
			if state := c.at(n.Service).read(); !state.VV.Descends(acknowledged) {
				t.Fatalf("a node shows %v, but %v was acknowledged", state.VV, acknowledged)
			}
		}
	}
	if len(acknowledged) < 2 {
		t.Errorf("only %v was acknowledged", acknowledged)
	}
}

// failOver lets lag pass, and then undoes the heartbeats of that time during an outage.
func failOver(db *database, nodes []*instance, lag time.Duration) {
	db.Lock()
	copied := db.LeaseRecord
	db.Unlock()
	synctest.Sleep(lag)
	for _, n := range nodes {
		n.link.cut.Store(true)
	}
	synctest.Sleep(lease.Duration)
	db.Lock()
	db.LeaseRecord = copied
	db.Unlock()
	for _, n := range nodes {
		n.link.cut.Store(false)
	}
}
