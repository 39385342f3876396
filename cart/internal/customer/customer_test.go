package customer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// memoryCarts is a Carts that writes directly to the database of a store.
type memoryCarts struct {
	db     *memstore.Store
	rank   int
	behind bool // not caught up with the other regions
}

func editor() rules.Editor {
	replica := rules.NewID()
	return rules.Editor{
		Replica: crdt.ReplicaID(binary.LittleEndian.Uint64(replica[:])),
		Limits:  rules.DefaultLimits, Now: rules.Moment{Time: time.Now()}, Clock: time.Now,
	}
}

func (c *memoryCarts) get(id rules.ID) *crdt.State {
	c.db.Lock()
	defer c.db.Unlock()
	return c.db.Carts[id]
}

func (c *memoryCarts) put(id rules.ID, state *crdt.State) {
	c.db.Lock()
	defer c.db.Unlock()
	c.db.Carts[id] = state
}

func (*memoryCarts) Absent(context.Context, []rules.ID) []rules.ID { return nil }

func (c *memoryCarts) Peek(_ context.Context, _ string, id rules.ID) (*crdt.State, error) {
	return c.get(id), nil
}

func (c *memoryCarts) Inspect(ctx context.Context, id rules.ID, _ string, _ *rules.Token, _ *rules.Context) (*crdt.State, error) {
	return c.db.Load(ctx, id)
}

func (c *memoryCarts) Amend(_ context.Context, id rules.ID, _ store.Durability, amend Amendment) (*crdt.State, store.Reached, error) {
	state := c.get(id)
	if state == nil || state.Erased {
		return nil, store.Reached{}, rules.ErrNotFound
	}
	delta, err := amend(editor(), state)
	if err == nil && delta != nil {
		state, err = state.Apply(delta)
		c.put(id, state)
	}
	return state, store.Reached{Database: true}, err
}

func (c *memoryCarts) WriteAs(_ context.Context, cart Location, _ store.Durability, edit Edit) (*crdt.State, store.Reached, error) {
	id := cart.ID
	outcome, err := edit(editor(), cmp.Or(c.get(id), rules.Blank(cart.Customer, cart.Currency, time.Now())))
	if err == nil && outcome.Delta != nil {
		c.put(id, outcome.State)
	}
	return c.get(id), store.Reached{Database: true}, err
}

func (c *memoryCarts) CreateTombstone(ctx context.Context, id rules.ID, want store.Durability) (bool, store.Reached, error) {
	if c.get(id) != nil {
		return false, store.Reached{}, nil
	}
	reached, err := c.Erase(ctx, id, want)
	return true, reached, err
}

func (c *memoryCarts) Erase(_ context.Context, id rules.ID, _ store.Durability) (store.Reached, error) {
	c.put(id, &crdt.State{Erased: true})
	return store.Reached{Database: true}, nil
}

func (c *memoryCarts) LoadMerged(_ context.Context, id rules.ID, loaded func()) (*crdt.State, error) {
	loaded()
	if state := c.get(id); state != nil && rules.KindOf(state) == rules.MergedCart {
		return state, nil
	}
	return nil, nil
}

func (c *memoryCarts) Rank(rules.ID) int                    { return c.rank }
func (*memoryCarts) StoreDown() bool                        { return false }
func (c *memoryCarts) CaughtUp() bool                       { return !c.behind }
func (*memoryCarts) Logged() <-chan struct{}                { return nil }
func (c *memoryCarts) SlotsGained() (<-chan struct{}, bool) { return nil, true }

// shop is a Manager with its carts, and one customer called ann.
type shop struct {
	*Manager
	t     *testing.T
	carts *memoryCarts
}

func newShop(t *testing.T) shop {
	carts, tasks := &memoryCarts{db: memstore.New()}, sched.NewGroup(sched.Runtime{})
	t.Cleanup(tasks.Stop)
	return shop{New(Options{
		Carts: carts, Store: carts.db, SharedStore: true,
		Clock: clock.New(nil, nil, nil), Tasks: tasks, Logger: slog.New(slog.DiscardHandler), Timeout: time.Second,
		KnowsCluster: func() bool { return true },
		Key:          func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	}), t, carts}
}

func add(units int64) []rules.Step {
	return []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "A"}, Quantity: units}}}
}

func (s shop) save(id rules.ID, outcome rules.Outcome, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	s.carts.put(id, outcome.State)
}

func (s shop) newGuest(units int64) rules.ID {
	id := rules.NewID()
	outcome, err := editor().Create(s.t.Context(), "EUR", rules.NewToken(), add(units))
	s.save(id, outcome, err)
	return id
}

// writeLate adds units to a guest cart as a node would that has not seen the merge.
func (s shop) writeLate(guest rules.ID, units int64) {
	outcome, err := editor().Apply(s.t.Context(), s.carts.get(guest), rules.Request{Steps: add(units)})
	s.save(guest, outcome, err)
}

func (s shop) logIn(guest rules.ID) rules.ID {
	s.t.Helper()
	result, err := s.Merge(s.t.Context(), MergeRequest{Customer: "ann", Guest: guest})
	if err != nil {
		s.t.Fatal(err)
	}
	return result.Cart
}

// review adds a cart to the customer queue, and waits for the next pass. [Manager.Review] must be running.
func (s shop) review(id rules.ID) {
	s.t.Helper()
	if err := s.carts.db.Enqueue(s.t.Context(), store.CustomerQueue, []rules.ID{id}); err != nil {
		s.t.Fatal(err)
	}
	synctest.Sleep(2 * queueTick)
}

func (s shop) wantUnits(id rules.ID, want int64) {
	s.t.Helper()
	if got := (crdt.Event{}).Quantity(s.carts.get(id), "A"); got != want {
		s.t.Errorf("the cart has %d units, want %d", got, want)
	}
}

func TestMergeIsIdempotentAndExclusive(t *testing.T) {
	s := newShop(t)
	guest := s.newGuest(2)
	if _, err := s.Merge(t.Context(), MergeRequest{Customer: "ann", Guest: guest, DryRun: true}); err != nil || len(s.carts.db.Carts) != 1 {
		t.Fatalf("a dry run returned %v and left %d carts, want nil and 1", err, len(s.carts.db.Carts))
	}
	s.logIn(guest)
	s.wantUnits(s.logIn(guest), 2)

	_, err := s.Merge(t.Context(), MergeRequest{Customer: "bob", Guest: guest})
	if e, ok := errors.AsType[*rules.Error](err); !ok || e.Reason != rules.Merged || e.MergedInto != (rules.ID{}) {
		t.Errorf("another customer's merge returned %#v, want cart-merged without the target", err)
	}
}

func TestOwnersRepairLateWritesInRankOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.carts.rank = 2
		guest := s.newGuest(1)
		id := s.logIn(guest)
		s.writeLate(guest, 4)
		s.Observe(guest, s.carts.get(guest))
		synctest.Sleep(2 * repairStagger)
		s.wantUnits(id, 1)
		synctest.Sleep(2 * repairDelay)
		s.wantUnits(id, 5)
	})
}

func TestReviewFindsLateWritesAndErasedTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		guest := s.newGuest(1)
		id := s.logIn(guest)
		s.o.Tasks.Go(s.Review)

		s.writeLate(guest, 4)
		s.review(guest)
		s.wantUnits(id, 5)

		s.carts.put(id, &crdt.State{Erased: true})
		s.review(guest)
		if !s.carts.get(guest).Erased {
			t.Error("the guest cart outlives its erased customer cart")
		}
	})
}

func TestRetriedErasureUsesOneGeneration(t *testing.T) {
	const tombstones = 2 // the cart and the marker
	s := newShop(t)
	guest := s.newGuest(1)
	first := s.logIn(guest)
	for range 2 {
		if _, err := s.Erase(t.Context(), "ann", store.Default, nil); err != nil || !s.carts.get(guest).Erased || !s.carts.get(first).Erased {
			t.Fatalf("Erase returned %v, or left a cart", err)
		}
	}
	next, err := s.CartID(t.Context(), "ann", "EUR")
	if want := new(rules.CustomerKey).CartID("ann", "EUR", 1); err != nil || next != want {
		t.Errorf("the next cart is %v (%v), want %v", next, err, want)
	}
	if erased, err := s.Tombstones(t.Context(), "ann"); err != nil || len(erased) != tombstones || !slices.Contains(erased, first) {
		t.Errorf("got %d erased ids (%v), want %d", len(erased), err, tombstones)
	}
	if _, err := s.CurrencyOf(t.Context(), "bob", next); !errors.Is(err, rules.ErrNotFound) {
		t.Errorf("CurrencyOf returned %v for another customer's cart, want not found", err)
	}
}

func TestSweep(t *testing.T) {
	const due, day = rules.CustomerTimeToLive + rules.TimeToSweep, 24 * time.Hour
	for name, test := range map[string]struct {
		age            time.Duration
		rank           int
		behind, waited bool
		joining        bool
		want           int
	}{
		"not due":                 {age: due - time.Hour},
		"due":                     {age: due + time.Hour, want: 1},
		"another node is first":   {age: due + time.Hour, rank: 1},
		"not caught up":           {age: due + time.Hour, behind: true},
		"the cluster is unknown":  {age: due + time.Hour, joining: true},
		"suspiciously overdue":    {age: due + 2*day},
		"overdue, after the wait": {age: due + 2*day, waited: true, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			id := s.logIn(s.newGuest(1))
			synctest.Sleep(test.age)
			s.carts.rank, s.carts.behind = test.rank, test.behind
			s.o.KnowsCluster = func() bool { return !test.joining }
			got, err := s.Sweep(t.Context(), time.Now(), 0, clock.Safeguard{
				Delay: day,
				Await: func(gap time.Duration, _ func()) (time.Duration, bool) { return gap, test.waited },
				Reset: func() {},
			})
			if _, swept := rules.PurgeTime(s.carts.get(id)); err != nil || got != test.want || swept != (test.want == 1) {
				t.Errorf("%s: got %d, %v and swept = %v, want %d", name, got, err, swept, test.want)
			}
		})
	}
}
