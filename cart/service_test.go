package cart

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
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

func TestServiceDefaults(t *testing.T) {
	s := start(t, Options{})
	if s.Limits() != rules.DefaultLimits || s.Ready() != nil || s.Err() != nil {
		t.Errorf("limits %+v, ready %v, err %v", s.Limits(), s.Ready(), s.Err())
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
			db.Lock()
			defer db.Unlock()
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

// Saving a damaged cart normally starts a refresh, but must not do so while the Service closes.
func TestCloseWhileSavingADamagedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 1)
		db.hookLoad(func(context.Context, rules.ID) error { return store.ErrDamaged })
		peers.fetch = func(rules.ID) ([][]byte, bool) { return [][]byte{whole(x.states[1])}, true }
		x.client(t, s).want(linesOf(x.states[1]))
		entered, release := db.blockCommits()
		<-entered
		closed := make(chan error, 1)
		go func() { closed <- s.Close(t.Context()) }()
		synctest.Wait()
		release()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}
