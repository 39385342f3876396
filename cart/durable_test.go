package cart

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// response is the outcome of a request that ran in the background.
type response struct {
	result Result
	err    error
}

// begin executes commands in the background, and returns once they have finished or blocked. It must be called in a
// synctest bubble.
func (c *client) begin(key string, commands ...rules.Command) <-chan response {
	responses := make(chan response, 1)
	go func() {
		r, err := c.try(Request{Key: key, Steps: stepsOf(commands)})
		responses <- response{r, err}
	}()
	synctest.Wait()
	return responses
}

// wantPending checks that a request has not returned yet. It must be called in a synctest bubble.
func wantPending(t *testing.T, responses <-chan response) {
	t.Helper()
	synctest.Wait()
	select {
	case a := <-responses:
		t.Fatalf("the request returned %+v, %v; want it to be waiting", a.result, a.err)
	default:
	}
}

// wantResponse checks that a request has succeeded with the given lines. It must be called in a synctest bubble.
func wantResponse(t *testing.T, responses <-chan response, lines string) Result {
	t.Helper()
	synctest.Wait()
	select {
	case a := <-responses:
		if a.err != nil || linesOf(a.result.State) != lines {
			t.Fatalf("got %+v, %v; want %q", a.result, a.err, lines)
		}
		return a.result
	default:
		t.Fatal("the request has not returned")
	}
	panic("unreachable")
}

func TestNoDirtyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		first := c.begin("", addN("A", 1))
		c.want("A=1")
		// The second write observes the first, and they become durable in order.
		second := c.begin("", decrement("A", 2), addN("B", 1))
		c.want("A=1")
		wantPending(t, first)
		wantPending(t, second)
		release()
		wantResponse(t, first, "A=2")
		wantResponse(t, second, "B=1")
		c.want("B=1")
	})
}

func TestACartThatIsNotDurableIsNotFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		_, release := db.blockCommits()
		defer release()
		created := make(chan rules.ID)
		go func() {
			id, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default)
			if err != nil {
				t.Error(err)
			}
			created <- id
		}()
		synctest.Wait()
		for i := range s.shards {
			for id := range s.shards[i].carts {
				if _, err := s.Read(t.Context(), id, Access{Trusted: true}, nil); !isNotFound(err) {
					t.Error(err)
				}
			}
		}
		release()
		if _, err := s.Read(t.Context(), <-created, Access{Trusted: true}, nil); err != nil {
			t.Error(err)
		}
	})
}

// A rejection or replay reveals the state that it observed, so it waits until that state is durable.
func TestRejectionsAndReplaysWaitForDurability(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db, Limits: rules.Limits{Lines: 9, Quantity: 2}}), addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		removed := c.begin("k", remove("A"))
		retried := c.begin("k", remove("A"))
		gone := c.begin("", rules.Remove{Line: rules.LineRef{SKU: "A", Required: true}})
		nothing := c.begin("", remove("A"))
		wantPending(t, removed)
		wantPending(t, retried)
		wantPending(t, gone)
		wantPending(t, nothing)
		c.want("A=1")
		release()
		wantResponse(t, removed, "")
		wantReplayed(t, wantResponse(t, retried, ""), true)
		wantResponse(t, nothing, "")
		wantReason(t, (<-gone).err, rules.LineNotFound)
	})
}

func TestErasureIsVisibleOnceDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		replay := c.keyed("k", addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		errs := make(chan error, 10)
		for range 2 { // the second call is the retry of a client that timed out
			go func() { _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); errs <- err }()
			synctest.Wait()
		}
		write := c.begin("k", addN("A", 1))
		if _, err := c.s.Execute(t.Context(), &Request{Cart: c.id}); !isNotFound(err) {
			t.Errorf("write without credentials: got %v, want ErrNotFound", err)
		}
		wantPending(t, write)
		if len(errs) > 0 {
			t.Fatalf("Erase returned %v before the commit", <-errs)
		}
		if s := c.read(); linesOf(s) != linesOf(replay.State) {
			t.Error("a reader sees an erasure that is not durable")
		}
		release()
		// Both calls return together, in either order.
		one, two := <-errs, <-errs
		if one != nil {
			one, two = two, one
		}
		if one != nil || !isNotFound(two) {
			t.Errorf("Erase: got %v and %v, want nil and ErrNotFound", one, two)
		}
		if a := <-write; !isNotFound(a.err) {
			t.Errorf("write: got %v, want ErrNotFound", a.err)
		}
	})
}

// A replay that is waiting when the cart is erased does not return the tombstone as its state.
func TestReplayOfAnErasedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}))
		_, release := db.blockCommits()
		defer release()
		c.begin("k", addN("A", 1))
		retried := c.begin("k", addN("A", 1))
		erased := make(chan error, 1)
		go func() { _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); erased <- err }()
		synctest.Wait()
		release()
		if err := <-erased; err != nil {
			t.Error(err)
		}
		synctest.Wait()
		// The replay succeeds only if it saw the write become durable before the erasure did.
		if a := <-retried; !isNotFound(a.err) && (a.err != nil || a.result.State.Erased) {
			t.Errorf("got %+v, %v; want ErrNotFound or the state before the erasure", a.result, a.err)
		}
	})
}

func TestQueuedWritesShareOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		a, b := create(t, s), create(t, s)
		entered, release := db.blockCommits()
		defer release()
		a.begin("", addN("A", 1))
		for range 5 {
			a.begin("", addN("A", 1))
			b.begin("", addN("B", 1))
		}
		sizes := make(chan int, 10)
		db.hookCommit(func(_ context.Context, changes []store.Change) error {
			sizes <- len(changes)
			return nil
		})
		if len(entered) != 1 {
			t.Fatalf("got %d concurrent commits, want 1", len(entered))
		}
		releaseKeepingHook(db, release, func(_ context.Context, changes []store.Change) error {
			sizes <- len(changes)
			return nil
		})
		synctest.Wait()
		if len(sizes) != 1 || <-sizes != 2 { // one change for each cart
			t.Error("the queued writes were not saved in one commit of two changes")
		}
		a.want("A=6")
		b.want("B=5")
	})
}

// releaseKeepingHook unblocks the current commit, and installs hook for the following ones.
func releaseKeepingHook(db *fakeStore, release func(), hook func(context.Context, []store.Change) error) {
	release()
	db.hookCommit(hook)
}

func TestPeerAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		c := create(t, start(t, Options{Store: db, Shared: true, Replicator: peers})) // the hedge commit makes change 0 safe
		_, release := db.blockCommits()
		defer release()

		// A write that a peer has acknowledged returns before it is committed.
		first := c.begin("", addN("A", 1))
		wantPending(t, first)
		peers.acknowledge(1)
		wantResponse(t, first, "A=1")
		c.want("A=1")

		// A change is durable only when all earlier changes are safe.
		second, third, fourth := c.begin("", addN("A", 1)), c.begin("", addN("A", 1)), c.begin("", addN("A", 1))
		peers.acknowledge(3)
		wantPending(t, third)
		c.want("A=1")
		peers.acknowledge(2)
		wantResponse(t, second, "A=2")
		wantResponse(t, third, "A=3")
		wantPending(t, fourth)
		c.want("A=3")

		// Unsaved changes keep the cart in memory.
		if r := c.s.shard(c.id).get(c.id); r.cleanLocked() || !r.dirtyLocked() {
			t.Error("the cart is clean before the commit")
		}
		release()
		if a := <-fourth; a.err != nil || a.result.Reached != (store.Reached{Database: true}) { // made safe by the hedge
			t.Errorf("got %+v, %v; want database durability", a.result.Reached, a.err)
		}
		peers.acknowledge(0) // a late acknowledgement
		peers.acknowledge(4)
		time.Sleep(time.Second)
		if r := c.s.shard(c.id).get(c.id); !r.cleanLocked() {
			t.Error("the cart is dirty after the commit")
		}
		if len(peers.sent) != 5 {
			t.Errorf("got %d replicated changes, want 5", len(peers.sent))
		}
	})
}

func TestStoreUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c, other := create(t, s, addN("A", 1)), create(t, s)
		c.keyed("before", addN("A", 1))
		_, release := db.blockCommits()
		waiting, too := c.begin("k", addN("A", 1)), other.begin("k", addN("B", 1))
		began := time.Now()
		full := fmt.Errorf("disk: %w", store.ErrUnavailable)
		releaseKeepingHook(db, release, func(context.Context, []store.Change) error { return full })
		// The first commit succeeds, and the second finds the store unavailable.
		wantResponse(t, waiting, "A=3")
		wantReason(t, (<-too).err, rules.NotDurable)
		if time.Since(began) != 0 {
			t.Errorf("the write failed after %v, want immediately", time.Since(began))
		}

		if !errors.Is(s.Ready(), store.ErrUnavailable) {
			t.Errorf("Ready: got %v, want ErrUnavailable", s.Ready())
		}
		version := rules.Version(s.shard(c.id).get(c.id).latest)
		_, err := c.try(Request{Key: "l", Steps: stepsOf([]rules.Command{addN("A", 1)})})
		if e := errorWithReason(t, err, rules.NotDurable); !errors.Is(e, store.ErrUnavailable) {
			t.Errorf("new write: got %v, want ErrUnavailable", err)
		}
		if rules.Version(s.shard(c.id).get(c.id).latest) != version {
			t.Error("a write that was rejected up front changed the cart")
		}
		if _, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("Create: got %v, want ErrUnavailable", err)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("Erase: got %v, want ErrUnavailable", err)
		}
		c.want("A=3")
		other.want("")
		// Replaying a durable write needs no commit. Replaying a pending one does.
		wantReplayed(t, c.keyed("before", addN("A", 1)), true)
		_, err = other.try(Request{Key: "k", Steps: stepsOf([]rules.Command{addN("B", 1)})})
		wantReason(t, err, rules.NotDurable)

		time.Sleep(10 * time.Second)
		other.want("")
		db.failCommits(nil)
		time.Sleep(commit.MaxRetryDelay)
		synctest.Wait()
		other.want("B=1")
		if s.Ready() != nil || s.Err() != nil {
			t.Errorf("after the recovery, Ready is %v and Err is %v; want nil", s.Ready(), s.Err())
		}
		wantReplayed(t, other.keyed("k", addN("B", 1)), true)
		wantReplayed(t, c.keyed("l", addN("A", 1)), false)
		other.want("B=1")
		c.want("A=4")
		checkMemory(t, s)
	})
}

func TestFatalStoreError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s, addN("A", 1))
		_, release := db.blockCommits()
		written, lost := c.begin("k", addN("A", 1)), c.begin("", addN("A", 1))
		replayed := c.begin("k", addN("A", 1))
		broken := errors.New("input/output error")
		commits := 0
		releaseKeepingHook(db, release, func(context.Context, []store.Change) error { commits++; return broken })
		wantResponse(t, written, "A=2")
		wantReason(t, (<-lost).err, rules.NotDurable)
		<-replayed // its event is durable but the later state that it observed is not, so either outcome is correct
		<-s.Failed()
		if !errors.Is(s.Err(), broken) || !errors.Is(s.Ready(), broken) {
			t.Errorf("Err is %v and Ready is %v, want the store's error", s.Err(), s.Ready())
		}

		db.failCommits(nil) // the failure is permanent
		_, err := c.try(Request{Key: "l", Steps: stepsOf([]rules.Command{addN("A", 1)})})
		if e := errorWithReason(t, err, rules.NotDurable); !errors.Is(e, broken) {
			t.Error(err)
		}
		_, err = c.try(Request{Key: "k", Steps: stepsOf([]rules.Command{addN("A", 1)})})
		wantReason(t, err, rules.NotDurable)
		if _, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default); !errors.Is(err, broken) {
			t.Errorf("Create: got %v, want the store's error", err)
		}
		time.Sleep(time.Minute)
		c.want("A=2")
		if commits != 1 || linesOf(db.state(c.id)) != "A=2" {
			t.Errorf("got %d commits after the error and %q in the store, want none and A=2", commits-1, linesOf(db.state(c.id)))
		}
		if err := s.committer.Close(t.Context()); !errors.Is(err, broken) {
			t.Errorf("Close: got %v, want the store's error", err)
		}
	})
}

func TestCallerGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}))
		_, release := db.blockCommits()
		defer release()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		q := Request{Key: "k", Steps: stepsOf([]rules.Command{addN("A", 1)})}
		for range 2 { // the write, then its replay
			_, err := c.tryContext(ctx, q)
			wantReason(t, err, rules.NotDurable)
		}
		c.want("")
		release()
		synctest.Wait()
		c.want("A=1")
		wantReplayed(t, c.request(q), true)
		c.want("A=1")
	})
}

func TestManyReadersCauseOneLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		c = c.at(start(t, Options{Store: db}))
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
		// The first reader gives up during the load. The others still get its result.
		ctx, cancel := context.WithCancel(t.Context())
		first := make(chan error)
		go func() {
			_, err := c.s.Read(ctx, c.id, c.access(), nil)
			first <- err
		}()
		synctest.Wait()
		var readers sync.WaitGroup
		for range 100 {
			readers.Go(func() { c.want("A=1") })
		}
		synctest.Wait()
		cancel()
		if e := errorWithReason(t, <-first, rules.Unavailable); !errors.Is(e, context.Canceled) {
			t.Error(e)
		}
		close(gate)
		readers.Wait()
		if n := db.loadsOf(c.id); n != 1 {
			t.Errorf("got %d loads, want 1", n)
		}
	})
}

func TestLoadErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		other := create(t, c.s, addN("B", 1))
		s := start(t, Options{Store: db})
		c, other = c.at(s), other.at(s)
		busy := errors.New("busy")
		for _, cause := range []error{busy, fmt.Errorf("snapshot: %w", store.ErrDamaged), fmt.Errorf("snapshot: %w", store.ErrUnavailable)} {
			db.hookLoad(func(_ context.Context, id rules.ID) error {
				if id == c.id {
					return cause
				}
				return nil
			})
			_, err := s.Read(t.Context(), c.id, c.access(), nil)
			if e := errorWithReason(t, err, rules.Unavailable); !errors.Is(e, cause) {
				t.Error(e)
			}
			_, err = c.try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
			wantReason(t, err, rules.Unavailable)
			other.do(addN("B", 1))
		}
		db.hookLoad(nil)
		c.want("A=1")

		// A load has its own timeout.
		s = start(t, Options{Store: db})
		db.hookLoad(func(ctx context.Context, _ rules.ID) error { <-ctx.Done(); return ctx.Err() })
		began := time.Now()
		_, err := s.Read(t.Context(), c.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		if waited := time.Since(began); waited != loadTimeout {
			t.Errorf("waited %v, want loadTimeout", waited)
		}
		db.hookLoad(nil)
		c.at(s).want("A=1")

		// A not-found result is not cached either.
		id := rules.NewID()
		for range 2 {
			if _, err := s.Read(t.Context(), id, Access{Trusted: true}, nil); !isNotFound(err) {
				t.Error(err)
			}
		}
		db.put(id, db.state(c.id))
		if _, err := s.Read(t.Context(), id, Access{Trusted: true}, nil); err != nil {
			t.Error(err)
		}
	})
}

// A request waits at most loadWait, even if the store ignores its context.
func TestLoadWaitIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		c = c.at(start(t, Options{Store: db}))
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
		began := time.Now()
		_, err := c.s.Read(t.Context(), c.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		if took := time.Since(began); took != loadWait {
			t.Errorf("the read gave up after %v, want loadWait", took)
		}
		close(gate)
		synctest.Wait()
		c.want("A=1")
	})
}
