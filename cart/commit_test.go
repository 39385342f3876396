package cart

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// A store that failed is not asked again, whatever an earlier commit still says.
func TestACommitterThatFailedStaysSo(t *testing.T) {
	c := newCommitter(newFakeStore(), sched.Runtime{}, func() int64 { return 0 })
	first, second := errors.New("first"), errors.New("second")
	c.setNoRoom(store.ErrUnavailable)
	c.fail(first)
	c.fail(second)
	c.setNoRoom(nil)
	c.setNoRoom(store.ErrUnavailable)
	select {
	case <-c.stall():
	default:
		t.Error("a write would wait for it")
	}
	if err := c.unavailable(); !errors.Is(err, first) {
		t.Errorf("unavailable: %v", err)
	}
}

// yielding is a scheduler under which others run whenever it is asked to let them.
type yielding struct {
	sched.Runtime
	others func()
}

func (y yielding) Yield() { y.others() }

// A commit waits for those that are about to write while there are any, and not for longer than maxGather. A write that
// is alone does not wait.
func TestCommitsGather(t *testing.T) {
	for name, test := range map[string]struct {
		queued, coming int
		takes          time.Duration // to run until the next one is queued
		want           int
	}{
		"alone":           {queued: 1, want: 1},
		"one comes after": {queued: 1, coming: 1, want: 2},
		"nobody comes":    {queued: 3, want: 3},
		"until all came":  {queued: 2, coming: 5, want: 7},
		"not for ever":    {queued: 2, coming: 1000, takes: maxGather / 4, want: 6},
		"not beyond full": {queued: 2, coming: 2 * maxBatch, want: maxBatch},
	} {
		t.Run(name, func(t *testing.T) {
			now := int64(0)
			c := newCommitter(newFakeStore(), nil, func() int64 { return now })
			c.scheduler = yielding{others: func() {
				if test.coming > 0 {
					test.coming--
					now += int64(test.takes)
					c.enqueue(&resident{})
				}
			}}
			for range test.queued {
				c.enqueue(&resident{})
			}
			c.gather()
			if got := len(c.queue); got != test.want {
				t.Errorf("the batch has %d, want %d", got, test.want)
			}
		})
	}
}

// laden is a cart that is to be saved, with a note of some length.
type laden struct {
	id    rules.ID
	state *crdt.State
	saves int
}

func (l *laden) cart() rules.ID { return l.id }
func (l *laden) take(batch []store.Change) []store.Change {
	return append(batch, store.Change{ID: l.id, State: l.state})
}
func (l *laden) saved()             { l.saves++ }
func (l *laden) refused(error) bool { return true }

// However many carts wait, and however large they are, a commit is as large as a store can take, and what one has saved
// is in no later one.
func TestCommitsAreBounded(t *testing.T) {
	const bytes = 1 << 20
	note := strings.Repeat("x", bytes)
	db := newFakeStore()
	var commits, carts int
	db.hookCommit(func(_ context.Context, changes []store.Change) error {
		commits++
		if len(changes) > maxBatch || len(changes) > maxBatchBytes/bytes+1 {
			t.Errorf("a commit has %d large carts", len(changes))
		}
		if commits == 3 {
			return store.ErrUnavailable
		}
		carts += len(changes)
		return nil
	})
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := newCommitter(db, sched.Runtime{}, func() int64 { return int64(time.Since(began)) })
		all := make([]*laden, 50)
		for i := range all {
			all[i] = &laden{id: rules.NewID(), state: &crdt.State{Registers: crdt.Registers{{Name: "note", Value: note}}}}
			c.enqueue(all[i])
		}
		go c.run()
		if err := c.close(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, l := range all {
			if l.saves != 1 {
				t.Errorf("saved %d times", l.saves)
			}
		}
	})
	if carts != 50 {
		t.Errorf("%d carts were committed, some of them more than once", carts)
	}
}
