package cart

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
)

var errRejected = errors.New("the cart violates a constraint")

// A cart that the store rejects does not block other carts. Writes to it fail, and it is saved once the store accepts
// it.
func TestQuarantineOnAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c, other := create(t, s, addN("A", 1)), create(t, s)
		db.reject(c.id, errRejected)
		_, release := db.blockCommits()
		first := other.begin("", addN("B", 1))
		lost, also := c.begin("k", addN("A", 1)), other.begin("", addN("B", 1)) // in the same batch
		release()
		wantResponse(t, first, "B=1")
		wantResponse(t, also, "B=2")
		wantReason(t, (<-lost).err, rules.NotDurable)
		c.want("A=1")
		other.do(addN("B", 1))
		synctest.Wait() // a write returns before the committer has finished its batch
		if stats := s.Stats(); stats.RefusedCarts != 1 || !errors.Is(stats.RefusedBy, errRejected) || stats.Unsaved != 1 || stats.StalledBy != nil || s.Ready() != nil {
			t.Errorf("got %+v, want one quarantined cart and a ready node", stats)
		}
		if e := c.errorOf(rules.NotDurable, addN("C", 1)); !strings.Contains(e.Detail, "nothing was changed") {
			t.Error(e.Detail)
		}
		synctest.Sleep(time.Minute)
		db.reject(c.id, nil)
		synctest.Sleep(quarantineTicks * tick)
		c.want("A=2")
		wantReplayed(t, c.keyed("k", addN("A", 1)), true)
		c.do(addN("C", 1))
		c.want("A=2 C=1")
		synctest.Wait()
		if stats := s.Stats(); stats.RefusedCarts != 0 || stats.RefusedBy != nil || stats.Unsaved != 0 {
			t.Errorf("got %+v, want no quarantined or unsaved cart", stats)
		}
	})
}

// Erasing a quarantined cart retries it immediately, because the store may accept the tombstone.
func TestQuarantinedCartIsErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s, addN("A", 1))
		db.reject(c.id, errRejected)
		c.wantError(rules.NotDurable, addN("A", 1))
		db.reject(c.id, nil)
		if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil || !db.state(c.id).Erased {
			t.Errorf("got %v and the stored state %+v, want a tombstone", err, db.state(c.id))
		}
	})
}

// A cart that is written during its rejected commit is quarantined only once.
func TestCartIsQuarantinedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s, addN("A", 1))
		db.reject(c.id, errRejected)
		t.Cleanup(func() { db.reject(c.id, nil) }) // or Close may report the cart
		_, release := db.blockCommits()
		first, second := c.begin("", addN("A", 1)), c.begin("", addN("A", 1))
		release()
		<-first
		<-second
		synctest.Sleep(10 * quarantineTicks * tick)
		if n := s.committer.Backlog().Carts; n != 1 {
			t.Errorf("the committer has the cart %d times, want once", n)
		}
	})
}

// In a cluster, nodes keep holding a cart that the database rejects, whether it is resident or a fragment.
func TestQuarantineInACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s, other := start(t, sharedOptions(db, peers)), start(t, sharedOptions(db, newFakeReplicator()))
		c := create(t, s, addN("A", 1))
		db.reject(c.id, errRejected)
		w := c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, w, "A=2")
		last := peers.sent[len(peers.sent)-1]
		if held, _ := other.Deliver(1, last.id, last.delta); !held {
			t.Fatal("the change is not held")
		}
		synctest.Sleep(time.Minute)
		for _, s := range []*Service{s, other} {
			if stats := s.Stats(); stats.RefusedCarts != 1 || stats.Unsaved != 1 {
				t.Errorf("got %+v, want one quarantined and unsaved cart", stats)
			}
		}
		_, err := c.try(Request{Durability: store.Database, Steps: stepsOf([]rules.Command{addN("A", 1)})})
		wantReason(t, err, rules.NotDurable)
		w = c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, w, "A=3")
		// No peer acknowledges this write, and commits of other carts must not extend its wait.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		_, err = c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
		wantReason(t, err, rules.NotDurable)
		if waited := time.Since(began); waited > giveUpOnPeers+flushTick {
			t.Errorf("the write failed only after %v", waited)
		}

		ctx, cancel = context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := s.Flush(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Flush before the handover: got %v, want a timeout", err)
		}
		peers.handedOver.Store(true)
		if err := s.Flush(t.Context()); !errors.Is(err, ErrLeft) {
			t.Errorf("Flush after the handover: got %v, want ErrLeft", err)
		}
		db.reject(c.id, nil)
		synctest.Sleep(2 * quarantineTicks * tick)
		if got := linesOf(db.state(c.id)); got != "A=4" {
			t.Errorf("the database has %q, want A=4", got)
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Error(err)
		}
		for _, s := range []*Service{s, other} {
			wantNothingUnsaved(t, s)
		}
	})
}

// Close returns an error that names the quarantined carts, whose changes are lost with the process.
func TestCloseWithAQuarantinedCart(t *testing.T) {
	db := newFakeStore()
	s := New(Options{Store: db})
	c := create(t, s, addN("A", 1))
	db.reject(c.id, errRejected)
	c.wantError(rules.NotDurable, addN("A", 1))
	var rejection store.RefusedError
	if err := s.Close(t.Context()); !errors.As(err, &rejection) || !errors.Is(rejection.Carts[c.id], errRejected) {
		t.Errorf("got %v, want a RefusedError for the cart", err)
	}
}

// A cart's quarantine ends when another node has saved it.
func TestQuarantineEndsWhenAPeerSaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := create(t, s, addN("A", 1))
		db.reject(c.id, errRejected)
		w := c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, w, "A=2")
		synctest.Sleep(7 * time.Second)
		if n := s.Stats().RefusedCarts; n != 1 {
			t.Fatalf("got %d quarantined carts, want 1", n)
		}
		db.reject(c.id, nil)
		saved := inspect(s, c.id).Latest
		db.put(c.id, saved)
		s.Mark(1, c.id, watermark{stored: extentOf(saved)}.encode())
		synctest.Wait()
		if n := s.Stats().RefusedCarts; n != 0 {
			t.Errorf("got %d quarantined carts, want none", n)
		}
		if _, err := c.try(Request{Durability: store.Database, Steps: stepsOf([]rules.Command{addN("A", 1)})}); err != nil {
			t.Error(err)
		}
		peers.setPeers(0)
		c.do(addN("A", 1))
	})
}

// The committer keeps saving other carts even if every retry of the quarantined ones fails.
func TestManyQuarantinedCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		for range 50 {
			c := create(t, s, addN("A", 1))
			db.reject(c.id, errRejected)
			t.Cleanup(func() { db.reject(c.id, nil) }) // or Close may report the cart
			c.wantError(rules.NotDurable, addN("A", 1))
		}
		other := create(t, s)
		for range 5 {
			synctest.Sleep(quarantineTicks * tick)
			other.do(addN("A", 1))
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
		release()
		synctest.Wait()
		if len(sizes) != 1 || <-sizes != 2 { // one change for each cart
			t.Error("the queued writes were not saved in one commit of two changes")
		}
		a.want("A=6")
		b.want("B=5")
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
		db.failCommits(full)
		release()
		// The first commit succeeds, and the second finds the store unavailable.
		wantResponse(t, waiting, "A=3")
		wantReason(t, (<-too).err, rules.NotDurable)
		if time.Since(began) != 0 {
			t.Errorf("the write failed after %v, want immediately", time.Since(began))
		}

		if !errors.Is(s.Ready(), store.ErrUnavailable) {
			t.Errorf("Ready: got %v, want ErrUnavailable", s.Ready())
		}
		version := rules.Version(inspect(s, c.id).Latest)
		_, err := c.try(Request{Key: "l", Steps: stepsOf([]rules.Command{addN("A", 1)})})
		if e := errorWithReason(t, err, rules.NotDurable); !errors.Is(e, store.ErrUnavailable) {
			t.Errorf("new write: got %v, want ErrUnavailable", err)
		}
		if rules.Version(inspect(s, c.id).Latest) != version {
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

		synctest.Sleep(10 * time.Second)
		other.want("")
		db.failCommits(nil)
		synctest.Sleep(commit.MaxRetryDelay)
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
		db.hookCommit(func(context.Context, []store.Change) error { commits++; return broken })
		release()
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
		synctest.Sleep(time.Minute)
		c.want("A=2")
		if commits != 1 || linesOf(db.state(c.id)) != "A=2" {
			t.Errorf("got %d commits after the error and %q in the store, want none and A=2", commits-1, linesOf(db.state(c.id)))
		}
		if err := s.committer.Close(t.Context()); !errors.Is(err, broken) {
			t.Errorf("Close: got %v, want the store's error", err)
		}
	})
}

// A change that is made during a commit of its cart stays unsaved.
func TestChangesDuringACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := create(t, s, addN("A", 1)) // createUnsaved would leave fragments, which may be committed first
		add := c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, add, "A=2")
		entered, release := db.blockCommits()
		<-entered
		add = c.begin("", addN("A", 1))
		peers.acknowledge(len(peers.sent) - 1)
		wantResponse(t, add, "A=3")
		release()
		synctest.Wait()
		if got := linesOf(db.state(c.id)); got != "A=2" || !inspect(s, c.id).Dirty {
			t.Errorf("the store has %q and dirty is %v, want A=2 and true", got, inspect(s, c.id).Dirty)
		}
		checkQueues(t, s)
		synctest.Sleep(roundEvery + 2*flushTick)
		if got := linesOf(db.state(c.id)); got != "A=3" || inspect(s, c.id).Dirty {
			t.Errorf("the store has %q and dirty is %v, want A=3 and false", got, inspect(s, c.id).Dirty)
		}
	})
}
