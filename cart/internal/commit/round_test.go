package commit

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/store"
)

// slowCommitter runs a committer for small items, whose commits take the given time. It records their sizes.
func slowCommitter(t *testing.T, perCommit time.Duration) (c *Committer, sizes *[]int) {
	sizes = new([]int)
	o := options(func(changes []store.Change) error {
		time.Sleep(perCommit)
		*sizes = append(*sizes, len(changes))
		return nil
	})
	o.Size = func(*store.Change) int64 { return 1 }

	c = New(o)
	go c.Run()
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Errorf("Close: %v", err)
		}
	})
	synctest.Wait()
	return c, sizes
}

func deferItems(c *Committer, n int) (items []*item) {
	for range n {
		items = append(items, newItem())
		c.Defer(items[len(items)-1])
	}
	return items
}

func TestPartsOfARound(t *testing.T) {
	for name, test := range map[string]struct {
		sinceUrgent, perCommit time.Duration
		items                  int
		want                   []int
	}{
		"alone":                {urgentFor, time.Millisecond, largePart + 1, []int{largePart, 1}},
		"beside urgent items":  {urgentFor / 2, time.Millisecond, smallPart + 1, []int{smallPart, 1}},
		"with too slow a pace": {urgentFor / 2, smallPartsFor / 2, 10 * smallPart, []int{smallPart, smallPart, 8 * smallPart}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, sizes := slowCommitter(t, test.perCommit)
				c.Enqueue(newItem())
				synctest.Sleep(test.sinceUrgent)

				deferItems(c, test.items)
				c.StartRound()
				synctest.Sleep(time.Second)
				if got := (*sizes)[1:]; !slices.Equal(got, test.want) {
					t.Errorf("got commits of %v items, want %v", got, test.want)
				}
			})
		})
	}
}

func TestDeferredItemsCountAsUnsaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := slowCommitter(t, time.Second)
		const items = largePart + 1
		want := func(carts int, age time.Duration) {
			t.Helper()
			now := c.o.Elapsed()
			b := c.Backlog()
			if b.Carts != carts || c.Drained() || time.Duration(now-b.Since) != age || c.RoundAge(now) != age {
				t.Errorf("got %+v and a round of %v at %d, want %d carts for %v", b, c.RoundAge(now), now, carts, age)
			}
		}

		deferItems(c, items)
		synctest.Sleep(time.Minute)
		want(items, time.Minute)

		c.StartRound()
		synctest.Sleep(time.Second / 2)
		want(items, time.Minute+time.Second/2)
		synctest.Sleep(time.Second)
		want(1, time.Minute+3*time.Second/2)

		synctest.Sleep(time.Second)
		if age := c.RoundAge(c.o.Elapsed()); !c.Drained() || age != 0 {
			t.Errorf("after the round: got %+v and a round of %v", c.Backlog(), age)
		}
	})
}

func TestPromotedItemIsSavedFirstAndOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := slowCommitter(t, time.Second)
		items := deferItems(c, 3*largePart)
		first, last := items[0], items[len(items)-1]
		c.StartRound()
		synctest.Wait()

		c.Promote(first) // it is being committed
		c.Promote(last)
		c.Promote(last)
		synctest.Sleep(2 * time.Second)
		if last.saves != 1 {
			t.Errorf("the promoted item has %d saves after the next commit, want 1", last.saves)
		}

		synctest.Sleep(2 * time.Second)
		if slices.ContainsFunc(items, func(i *item) bool { return i.saves != 1 }) {
			t.Error("not every item was saved exactly once")
		}
	})
}

func TestCloseCommitsDeferredItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := slowCommitter(t, time.Second)
		a := deferItems(c, 1)[0]
		if err := c.Close(t.Context()); err != nil || a.saves != 1 {
			t.Errorf("got %v and %d saves, want nil and 1", err, a.saves)
		}
	})
}
