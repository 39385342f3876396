package cart

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func TestCartLifecycle(t *testing.T) {
	db := newFakeStore()
	s := start(t, Options{Store: db})
	id, token, r, err := s.Create(t.Context(), Access{}, "EUR", stepsOf([]rules.Command{addN("A", 2), addN("B", 1)}), store.Default)
	if err != nil {
		t.Fatal(err)
	}
	if linesOf(r.State) != "A=2 B=1" || r.Steps[0].Quantity != 2 || r.Steps[1].Line != lineID("B") {
		t.Errorf("Create returned %+v, want A=2 B=1", r)
	}
	c := &client{t, s, id, token}
	c.want("A=2 B=1")
	if n := len(c.do(addN("A", 1)).State.VV); n != 1 {
		t.Errorf("got %d entries in the version vector after one load, want 1", n)
	}
	stored := db.state(id)
	if rules.Version(stored) != rules.Version(c.read()) {
		t.Error("the stored cart differs from the resident one")
	}
	if hash := sha256.Sum256(token[:]); !slices.ContainsFunc(stored.Registers, func(r crdt.Register) bool { return r.Value == string(hash[:]) }) {
		t.Error("the hash of the token is not stored")
	}

	_, err = c.try(Request{Steps: stepsOf([]rules.Command{remove("A"), addN("C", 0)})})
	wantReason(t, err, rules.Invalid)
	if _, err := s.Erase(t.Context(), &Request{Cart: id, Access: c.access(), IfMatch: []uint64{1}}); !errors.Is(err, &rules.Error{Reason: rules.PreconditionFailed}) {
		t.Errorf("Erase with a wrong If-Match: got %v, want PreconditionFailed", err)
	}
	if _, err := s.Erase(t.Context(), &Request{Cart: id, Access: c.access(), IfMatch: []uint64{1, rules.Version(c.read())}}); err != nil {
		t.Fatal(err)
	}
	if !db.state(id).Erased {
		t.Error("the cart is not erased in the store")
	}
	if _, err := c.try(Request{}); !isNotFound(err) {
		t.Errorf("request after Erase: got %v, want ErrNotFound", err)
	}
}

// A caller cannot distinguish another shopper's cart or an erased cart from an unknown one.
func TestAuthorization(t *testing.T) {
	db := newFakeStore()
	s := start(t, Options{Store: db})
	c, other, erased := create(t, s, addN("A", 1)), create(t, s), create(t, s)
	if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
		t.Fatal(err)
	}
	reloaded := start(t, Options{Store: db})
	for name, tc := range map[string]struct {
		id     rules.ID
		access Access
	}{
		"no token":                {c.id, Access{}},
		"another cart's token":    {c.id, other.access()},
		"a wrong token":           {c.id, Access{Token: &rules.Token{1}}},
		"an unknown cart":         {rules.NewID(), c.access()},
		"an unknown cart trusted": {rules.NewID(), Access{Trusted: true}},
		"erased":                  {erased.id, erased.access()},
		"erased trusted":          {erased.id, Access{Trusted: true}},
		"erased without a token":  {erased.id, Access{}},
	} {
		for _, s := range []*Service{s, reloaded} {
			if _, err := s.Read(t.Context(), tc.id, tc.access, nil); !isNotFound(err) {
				t.Errorf("Read, %s: %v", name, err)
			}
			q := &Request{Cart: tc.id, Access: tc.access, Steps: stepsOf([]rules.Command{addN("A", 1)})}
			if _, err := s.Execute(t.Context(), q); !isNotFound(err) {
				t.Errorf("Execute, %s: %v", name, err)
			}
			if _, err := s.Erase(t.Context(), q); !isNotFound(err) {
				t.Errorf("Erase, %s: %v", name, err)
			}
		}
	}
	if _, err := s.Read(t.Context(), c.id, Access{Trusted: true}, nil); err != nil {
		t.Error(err)
	}
	// Only an authorized caller may learn whether a command would be rejected.
	q := &Request{Cart: c.id, Steps: stepsOf([]rules.Command{rules.Remove{Line: rules.LineRef{SKU: "none", Required: true}}})}
	if _, err := s.Execute(t.Context(), q); !isNotFound(err) {
		t.Error(err)
	}
	c.want("A=1")
}

// Every not-found error costs exactly one load from the store and, in a cluster, one fetch from the peers. Neither
// latency nor the behavior during an outage thus reveals whether the cart exists.
func TestDenialsLookLikeMissingCarts(t *testing.T) { synctest.Test(t, testDenialsLookLikeMissingCarts) }

func testDenialsLookLikeMissingCarts(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		db := newFakeStore()
		before := start(t, Options{Store: db})
		c, other, erased := create(t, before, addN("A", 1)), create(t, before), create(t, before)
		seen := c.contextOf(c.read())
		if _, err := before.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		var asked atomic.Int64
		o := Options{Store: db}
		want := int64(0) // the expected number of fetches from the peers
		if clustered {
			want = 1
			peers := newFakeReplicator()
			peers.fetch = func(rules.ID) ([][]byte, bool) {
				asked.Add(1)
				return nil, true
			}
			o.Replicator, o.Shared = peers, true
		}
		s := start(t, o)
		steps := stepsOf([]rules.Command{addN("A", 1)})
		ticket := Ticket{cart: c.id}
		for name, q := range map[string]*Request{
			"wrong token": {Cart: c.id, Access: other.access(), Steps: steps},
			"no token":    {Cart: c.id, Steps: steps},
			"a ticket":    {Cart: c.id, Access: Access{Ticket: &ticket}, Steps: steps},
			"erased":      {Cart: erased.id, Access: erased.access(), Steps: steps},
			"unknown":     {Cart: rules.NewID(), Access: c.access(), Steps: steps},
			"malformed":   {Access: c.access(), Steps: steps},
		} {
			for what, call := range map[string]func() error{
				"Read":    func() error { _, err := s.Read(t.Context(), q.Cart, q.Access, nil); return err },
				"Follow":  func() error { _, _, err := s.Follow(t.Context(), q.Cart, q.Access, nil); return err },
				"Ticket":  func() error { _, err := s.Ticket(t.Context(), q.Cart, q.Access, nil); return err },
				"Execute": func() error { _, err := s.Execute(t.Context(), q); return err },
				"Erase":   func() error { _, err := s.Erase(t.Context(), q); return err },
			} {
				_ = call() // loads the cart, if it exists
				loads, fetches := db.allLoads(), asked.Load()
				if err := call(); !isNotFound(err) {
					t.Errorf("%s, %s, clustered %t: got %v, want ErrNotFound", what, name, clustered, err)
				}
				loads, fetches = db.allLoads()-loads, asked.Load()-fetches
				if loads != 1 || fetches != want {
					t.Errorf("%s, %s, clustered %t: got %d loads and %d fetches, want one load and, in a cluster, one fetch", what, name, clustered, loads, fetches)
				}
				if what == "Read" { // in a cluster, a cart with a context may exist on unreachable nodes
					reason := rules.NotFound
					if clustered && name != "erased" {
						reason = rules.ContextUnavailable
					}
					_, err := s.Read(t.Context(), q.Cart, q.Access, seen)
					wantReason(t, err, reason)
				}
				db.hookLoad(func(context.Context, rules.ID) error { return errors.New("unreachable") })
				wantReason(t, call(), rules.Unavailable)
				db.hookLoad(nil)
			}
		}
	}
}

func TestExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, now := newFakeStore(), newClock()
		s := start(t, Options{Store: db, Now: now.Now, Elapsed: now.elapsed})
		c, old, young := create(t, s, addN("A", 1)), create(t, s), create(t, s)
		erased := create(t, s)
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		now.advance(rules.TimeToLive)
		c.want("A=1")
		now.advance(time.Millisecond)
		mine, theirs := c.access(), Access{}
		add := stepsOf([]rules.Command{addN("A", 1)})
		_, err := s.Read(t.Context(), c.id, mine, nil)
		wantReason(t, err, rules.Expired)
		_, err = s.Execute(t.Context(), &Request{Cart: c.id, Access: mine, Steps: add})
		wantReason(t, err, rules.Expired)
		if _, err := s.Read(t.Context(), c.id, theirs, nil); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Execute(t.Context(), &Request{Cart: c.id, Access: theirs, Steps: add}); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: theirs}); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: young.id, Access: young.access()}); err != nil {
			t.Errorf("erasing an expired cart with its token: %v", err)
		}

		now.advance(rules.TimeToPurge)
		for _, a := range []Access{mine, theirs, {Trusted: true}} {
			if _, err := s.Read(t.Context(), c.id, a, nil); !isNotFound(err) {
				t.Error(err)
			}
			if _, err := s.Execute(t.Context(), &Request{Cart: c.id, Access: a, Steps: add}); !isNotFound(err) {
				t.Error(err)
			}
		}
		if db.state(old.id) == nil {
			t.Error("the cart was deleted before the first purge")
		}
		time.Sleep(purgeTicks*tick + 2*tick)
		if db.state(old.id) == nil {
			t.Error("a large purge was not delayed")
		}
		now.advance(largePurgeDelay)
		time.Sleep(purgeTicks * tick)
		if db.state(c.id) != nil || db.state(old.id) != nil {
			t.Error("the carts were not purged after the delay")
		}
		if db.state(erased.id) == nil || db.state(young.id) == nil {
			t.Error("a tombstone was purged")
		}
	})
}

// A write extends a cart's lifetime by 30 days, and a read does not.
func TestWriteExtendsTheLifetime(t *testing.T) {
	now := newClock()
	c := create(t, start(t, Options{Now: now.Now, Elapsed: now.elapsed}))
	for range 3 {
		now.advance(rules.TimeToLive - time.Hour)
		c.read()
		c.do(addN("A", 1))
	}
	now.advance(rules.TimeToLive - time.Hour)
	c.want("A=3")
	now.advance(2 * time.Hour)
	_, err := c.s.Read(t.Context(), c.id, c.access(), nil)
	wantReason(t, err, rules.Expired)
}

func TestServiceDefaults(t *testing.T) {
	s := start(t, Options{})
	if s.Limits() != rules.DefaultLimits || s.Ready() != nil || s.Err() != nil || s.memory.budget != 1<<30 {
		t.Errorf("limits %+v, ready %v, err %v, budget %d", s.Limits(), s.Ready(), s.Err(), s.memory.budget)
	}
	select {
	case <-s.Failed():
		t.Error("Failed is closed in a new Service")
	default:
	}
}

func TestCloseClosesTheStore(t *testing.T) {
	db := newFakeStore()
	s := New(Options{Store: db})
	if err := s.Close(t.Context()); err != nil || !db.closed {
		t.Errorf("Close: %v, closed %v", err, db.closed)
	}
}

func TestCloseFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := New(Options{Store: db})
		c := create(t, s)
		entered, release := db.blockCommits()
		ctx, cancel := context.WithCancel(t.Context())
		gone := make(chan error)
		for range 10 {
			go func() {
				_, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
				gone <- err
			}()
		}
		<-entered
		synctest.Wait()
		cancel() // the callers give up, but their writes stay queued
		for range 10 {
			wantReason(t, <-gone, rules.NotDurable)
		}
		go func() {
			time.Sleep(time.Second)
			release()
		}()
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := linesOf(db.state(c.id)); got != "A=10" {
			t.Errorf("the store has %q, want A=10", got)
		}
	})
}

// A hung or unavailable store does not delay Close beyond its context.
func TestCloseGivesUp(t *testing.T) {
	for name, commit := range map[string]func(context.Context, []store.Change) error{
		"hangs":       func(ctx context.Context, _ []store.Change) error { <-ctx.Done(); return ctx.Err() },
		"unavailable": func(context.Context, []store.Change) error { return store.ErrUnavailable },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				s := New(Options{Store: db})
				c := create(t, s)
				db.hookCommit(commit)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
				wantReason(t, err, rules.NotDurable)
				ctx, cancel = context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if err := s.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Close: got %v, want a timeout", err)
				}
				if !db.closed {
					t.Error("the store was not closed")
				}
			})
		})
	}
}

// Close cancels an abandoned load, and waits for it before closing the store.
func TestCloseEndsLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := New(Options{Store: db})
		ended := make(chan bool, 1)
		db.hookLoad(func(ctx context.Context, _ rules.ID) error {
			<-ctx.Done()
			db.mu.Lock()
			defer db.mu.Unlock()
			ended <- db.closed
			return ctx.Err()
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := s.Read(ctx, rules.NewID(), Access{Trusted: true}, nil)
		wantReason(t, err, rules.Unavailable)
		began := time.Now()
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(ended) == 0 || <-ended || time.Since(began) != 0 {
			t.Error("Close did not end the load promptly before closing the store")
		}
	})
}

// Create accepts as many lines as the limit allows, even if that exceeds the size of a batch.
func TestCreateLines(t *testing.T) {
	s := start(t, Options{Limits: rules.Limits{Lines: 300, Quantity: 9}})
	steps := make([]rules.Step, 301)
	for i := range steps {
		steps[i].Command = addN(fmt.Sprintf("SKU-%d", i), 1)
	}
	if _, _, _, err := s.Create(t.Context(), Access{}, "EUR", steps, store.Default); err == nil {
		t.Error("Create accepted 301 lines with a limit of 300")
	} else {
		wantReason(t, err, rules.TooManyLines)
	}
	_, _, r, err := s.Create(t.Context(), Access{}, "EUR", steps[:300], store.Default)
	if err != nil || len(viewOf(r.State).Lines) != 300 {
		t.Errorf("got %v and %d lines, want 300", err, len(viewOf(r.State).Lines))
	}
}

// Erase waits for the client's context, and checks its preconditions.
func TestEraseConditions(t *testing.T) {
	s := start(t, Options{})
	c := create(t, s)
	a := author{t, 99, time.Now()}
	ahead := c.contextOf(a.apply(c.read(), addN("A", 1)))
	_, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), Context: ahead})
	wantReason(t, err, rules.ContextUnavailable)
	_, err = s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), IfAbsent: true})
	wantReason(t, err, rules.PreconditionFailed)
	was := rules.Version(c.read())
	c.do(addN("A", 1))
	_, err = s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), IfMatch: []uint64{was}})
	wantReason(t, err, rules.PreconditionFailed)
	c.want("A=1")
}
