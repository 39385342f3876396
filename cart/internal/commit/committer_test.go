package commit

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// storeFunc is a Store that calls itself for each commit.
type storeFunc func([]store.Change) error

func (f storeFunc) Commit(_ context.Context, changes []store.Change) error { return f(changes) }

// item always has one change, and counts its outcomes.
type item struct {
	id                rules.ID
	saves, rejections int
}

func newItem() *item { return &item{id: rules.NewID()} }

func (i *item) CartID() rules.ID { return i.id }
func (i *item) Saved()           { i.saves++ }

func (i *item) Take(batch []store.Change) []store.Change {
	return append(batch, store.Change{ID: i.id})
}

func (i *item) Rejected(error) bool {
	i.rejections++
	return true
}

const itemSize = 1 << 20

func options(commit storeFunc) Options {
	start := time.Now().Add(-time.Hour)
	return Options{
		Store:     commit,
		Scheduler: sched.Runtime{},
		Elapsed:   func() int64 { return int64(time.Since(start)) },
		Size:      func(*store.Change) int64 { return itemSize },
		OnUrgent:  func() {},
		OnCommit:  func(_, _ int64) {},
		Rank:      func([16]byte) int { return 0 },
	}
}

func TestFailureIsPermanent(t *testing.T) {
	c := New(options(nil))
	first, second := errors.New("first"), errors.New("second")
	c.setStalled(store.ErrUnavailable)
	c.Fail(first)
	c.Fail(second)
	c.setStalled(nil)
	c.setStalled(store.ErrUnavailable)
	if !sched.Closed(c.Stalled()) {
		t.Error("a failed committer is not stalled, so writes would wait for it")
	}
	if err := c.Unavailable(); !errors.Is(err, first) {
		t.Errorf("Unavailable returned %v, want %v", err, first)
	}
}

func TestUnknownErrorFailsTheCommitter(t *testing.T) {
	broken := errors.New("fsync failed")
	c, a := New(options(func([]store.Change) error { return broken })), newItem()
	c.Enqueue(a)
	c.Run()
	if !sched.Closed(c.Failed()) || !errors.Is(c.Err(), broken) || a.saves != 0 {
		t.Errorf("got error %v and %d saves, want %v and 0", c.Err(), a.saves, broken)
	}
}

// yielding is a scheduler that runs the other goroutines' work whenever it yields.
type yielding struct {
	sched.Runtime
	others func()
}

func (y yielding) Yield() { y.others() }

func TestGatherWaitsOnlyWhileTheBatchGrows(t *testing.T) {
	for name, test := range map[string]struct {
		queued, coming int
		interval       time.Duration // between two arrivals
		want           int
	}{
		"lone write":       {queued: 1, want: 1},
		"one more arrives": {queued: 1, coming: 1, want: 2},
		"none arrives":     {queued: 3, want: 3},
		"all arrive":       {queued: 2, coming: 5, want: 7},
		"time limit":       {queued: 2, coming: 1000, interval: maxGather / 4, want: 6},
		"size limit":       {queued: 2, coming: 2 * MaxBatch, want: MaxBatch},
	} {
		t.Run(name, func(t *testing.T) {
			now := int64(0)
			c := New(Options{Elapsed: func() int64 { return now }})
			c.o.Scheduler = yielding{others: func() {
				if test.coming > 0 {
					test.coming--
					now += int64(test.interval)
					c.Enqueue(new(item))
				}
			}}
			for range test.queued {
				c.Enqueue(new(item))
			}
			c.gather()
			if got := len(c.queue); got != test.want {
				t.Errorf("the batch has %d items, want %d", got, test.want)
			}
		})
	}
}

// A long queue is split into commits of bounded size, and a retry does not repeat the parts that were already saved.
func TestCommitsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var commits, carts int
		c := New(options(func(changes []store.Change) error {
			if len(changes) > maxBatchBytes/itemSize+1 {
				t.Errorf("a commit has %d large carts", len(changes))
			}
			commits++
			if commits == 3 {
				return store.ErrUnavailable
			}
			carts += len(changes)
			return nil
		}))
		all := make([]*item, 50)
		for i := range all {
			all[i] = newItem()
			c.Enqueue(all[i])
		}
		go c.Run()
		if err := c.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, a := range all {
			if a.saves != 1 {
				t.Errorf("an item was saved %d times, want 1", a.saves)
			}
		}
		if carts != len(all) {
			t.Errorf("%d carts were committed, want %d", carts, len(all))
		}
	})
}

func TestUnavailableStoreIsRetriedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var attempts []time.Duration
		c := New(options(func([]store.Change) error {
			attempts = append(attempts, time.Since(start)/time.Millisecond)
			if len(attempts) < 5 {
				return store.ErrUnavailable
			}
			return nil
		}))
		c.Enqueue(newItem())
		go c.Run()
		<-c.Stalled()
		if err := c.Unavailable(); !errors.Is(err, store.ErrUnavailable) || c.Backlog().Carts != 1 {
			t.Errorf("while stalled: got %v and %+v", err, c.Backlog())
		}
		if err := c.Close(t.Context()); err != nil || c.Unavailable() != nil || sched.Closed(c.Stalled()) {
			t.Errorf("after the recovery: Close returned %v and Unavailable %v", err, c.Unavailable())
		}
		if want := []time.Duration{0, 250, 750, 1750, 2750}; !slices.Equal(attempts, want) {
			t.Errorf("attempts after %d ms, want %d", attempts, want)
		}
	})
}

func TestRejectedItemIsQuarantined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good, bad, fixed := newItem(), newItem(), false
		c := New(options(func([]store.Change) error {
			if fixed {
				return nil
			}
			return store.RefusedError{Carts: map[rules.ID]error{bad.id: errors.New("constraint violated")}}
		}))
		c.Enqueue(bad)
		c.Enqueue(good)
		go c.Run()
		synctest.Wait()
		if good.saves != 1 || bad.rejections != 1 || c.Rejections().Carts[bad.id] == nil || c.Drained() || c.Unavailable() != nil {
			t.Errorf("got %+v and %+v, with rejections %v", good, bad, c.Rejections())
		}
		fixed = true
		c.RetryQuarantined()
		synctest.Wait()
		if good.saves != 1 || bad.saves != 1 || !c.Drained() {
			t.Errorf("after the retry: got %+v and %+v, want one save each", good, bad)
		}
		if err := c.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestCloseRetriesQuarantinedItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newItem()
		c := New(options(func([]store.Change) error {
			if a.rejections > 0 {
				return nil
			}
			return store.RefusedError{Carts: map[rules.ID]error{a.id: errors.New("row is locked")}}
		}))
		c.Enqueue(a)
		go c.Run()
		synctest.Wait()

		if err := c.Close(t.Context()); err != nil || a.saves != 1 {
			t.Errorf("got %v and %d saves, want nil and 1", err, a.saves)
		}
	})
}

// Callers take an empty backlog as proof that everything is saved.
func TestBacklogIncludesTheRestOfASplitBatch(t *testing.T) {
	unsaved := 3 * maxBatchBytes / itemSize
	var c *Committer
	c = New(options(func(changes []store.Change) error {
		if got := c.Backlog().Carts; got != unsaved {
			t.Errorf("the backlog has %d carts, want %d", got, unsaved)
		}
		unsaved -= len(changes)
		return nil
	}))
	for range unsaved {
		c.Enqueue(newItem())
	}

	go c.Run()
	if err := c.Close(t.Context()); err != nil || unsaved != 0 {
		t.Errorf("got %v and %d unsaved carts, want nil and 0", err, unsaved)
	}
}

// hungStore fails a commit only when it is canceled. The error also wraps class, if that is not nil.
type hungStore struct{ class error }

func (s hungStore) Commit(ctx context.Context, _ []store.Change) error {
	<-ctx.Done()
	return errors.Join(s.class, ctx.Err())
}

// A stopping node writes the items that remain unsaved to its spill file.
func TestCommitThatCloseInterruptsSavesNothing(t *testing.T) {
	for _, class := range []error{nil, store.ErrUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			o := options(nil)
			o.Store = hungStore{class}
			c, a := New(o), newItem()
			c.Enqueue(a)
			go c.Run()

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := c.Close(ctx); err == nil || a.saves != 0 {
				t.Errorf("got %v and %d saves, want an error and none", err, a.saves)
			}
		})
	}
}

func TestBacklogOfAnOutageIsSavedByRank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var available atomic.Bool
		var saved []byte
		o := options(func(changes []store.Change) error {
			if !available.Load() {
				return store.ErrUnavailable
			}
			for _, c := range changes {
				saved = append(saved, c.ID[0])
			}
			return nil
		})
		o.Rank = func(id [16]byte) int { return int(id[0] % 3) }
		c := New(o)
		go c.Run()

		c.Enqueue(&item{id: rules.ID{8}})
		synctest.Wait() // until its commit has failed
		for _, n := range []byte{5, 1, 3, 2, 4, 0} {
			c.Defer(&item{id: rules.ID{n}})
		}
		c.StartRound()
		synctest.Sleep(backlogAge)
		available.Store(true)
		if err := c.Close(t.Context()); err != nil {
			t.Fatal(err)
		}

		if want := []byte{8, 3, 0, 1, 4, 5, 2}; !slices.Equal(saved, want) {
			t.Errorf("got the order %v, want %v", saved, want)
		}
	})
}
