package cart

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// slowContext pauses a write in the middle of its edit. The first call to Err closes working, and blocks until finish
// is closed.
type slowContext struct {
	context.Context
	once    sync.Once
	working chan struct{}
	finish  chan struct{}
}

func (h *slowContext) Err() error {
	h.once.Do(func() {
		close(h.working)
		<-h.finish
	})
	return h.Context.Err()
}

// holdWriteLock starts a write that clears the cart, and that holds the write lock until release is called. It must be
// called in a synctest bubble.
func (c *client) holdWriteLock() (release func()) {
	h := &slowContext{Context: c.t.Context(), working: make(chan struct{}), finish: make(chan struct{})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := c.tryContext(h, Request{Key: "hog", Steps: []rules.Step{{Command: rules.Clear{}}}}); err != nil {
			c.t.Errorf("the slow write failed: %v", err)
		}
	}()
	<-h.working
	return func() {
		close(h.finish)
		<-done
	}
}

// A slow edit does not delay the acknowledgement of earlier writes, reads of its cart, or writes to other carts. A
// write that queues behind it times out without an effect.
func TestSlowWriterBlocksOnlyOtherWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c, other := create(t, s, addN("A", 1)), create(t, s)
		entered, release := db.blockCommits()
		before := c.begin("", addN("A", 1))
		<-entered
		finishWrite := c.holdWriteLock()
		release()
		wantResponse(t, before, "A=2")
		c.want("A=2")
		other.do(addN("B", 1))

		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		_, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 100)})})
		wantReason(t, err, rules.NotDurable)
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("the write gave up after %v, want 2s", took)
		}
		finishWrite()
		c.do(addN("C", 1))
		c.want("C=1") // the slow write cleared the cart
	})
}

// The write lock is granted in FIFO order, and at most maxWriters requests wait for it.
func TestWriteLockQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := create(t, start(t, Options{}))
		finishWrite := c.holdWriteLock()
		var waiting []<-chan response
		for i := range maxWriters {
			waiting = append(waiting, c.begin("", setN("A", int64(i+1))))
		}
		c.wantError(rules.NotDurable, addN("A", 1))
		finishWrite()
		for _, w := range waiting {
			synctest.Wait()
			if a := <-w; a.err != nil {
				t.Fatal(a.err)
			}
		}
		c.want("A=256")
	})
}

// A cart is neither evicted nor made idle while its write lock is held.
func TestWriteLockKeepsTheCartAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{})
		c := create(t, s)
		finishWrite := c.holdWriteLock()
		time.Sleep(3 * idleTicks * tick)
		if s.shard(c.id).awake(c.id) == nil || s.memory.evictOne(s.shard(c.id)) {
			t.Error("the cart was evicted or made idle during a write")
		}
		finishWrite()
	})
}
