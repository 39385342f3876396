package audit

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const day = 24 * time.Hour

var errDown = errors.New("down")

// spreadIDs returns n sorted ids, spread evenly over the id space.
func spreadIDs(n int) []rules.ID {
	ids := make([]rules.ID, n)
	for i := range ids {
		binary.BigEndian.PutUint32(ids[i][:], uint32(uint64(i)<<32/uint64(n)))
		ids[i][15] = 1
	}
	return ids
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// between returns the first limit of the sorted ids in (after, last].
func between(ids []rules.ID, after, last rules.ID, limit int) []rules.ID {
	end := func(id rules.ID) int {
		i, found := slices.BinarySearchFunc(ids, id, compareIDs)
		if found {
			i++
		}
		return i
	}
	ids = ids[end(after):end(last)]
	return ids[:min(len(ids), limit)]
}

// world is a region's database and its remote regions.
type world struct {
	store.Store // only Versions is implemented
	bookmark    memoryBookmark

	mu         sync.Mutex
	ids        []rules.ID
	regions    map[string][]rules.ID
	hung       map[string]bool // regions that do not respond
	down       bool            // the database fails
	maxRows    int             // larger pages time out, unless it is zero
	reviewCost int             // for each cart
	statements int
	reviews    map[rules.ID]int
}

func newWorld(carts int) *world {
	return &world{ids: spreadIDs(carts), regions: make(map[string][]rules.ID), hung: make(map[string]bool), reviews: make(map[rules.ID]int)}
}

// with calls f with the world locked, once all nodes are waiting.
func (w *world) with(f func()) {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// reviewed returns the number of reviews, and of the carts that had one.
func (w *world) reviewed() (reviews, carts int) {
	w.with(func() {
		for _, n := range w.reviews {
			reviews += n
		}
		carts = len(w.reviews)
	})
	return reviews, carts
}

func (w *world) statement() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.statements++
	if w.down {
		return errDown
	}
	return nil
}

func (w *world) Versions(_ context.Context, after, last rules.ID, limit int) (page []store.StoredVersion, _ error) {
	if err := w.statement(); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.maxRows > 0 && limit > w.maxRows {
		return nil, context.DeadlineExceeded
	}
	for _, id := range between(w.ids, after, last, limit) {
		page = append(page, store.StoredVersion{ID: id})
	}
	return page, nil
}

func (w *world) Bookmark(ctx context.Context, name string) (store.Bookmark, error) {
	if err := w.statement(); err != nil {
		return store.Bookmark{}, err
	}
	return w.bookmark.Bookmark(ctx, name)
}

func (w *world) SwapBookmark(ctx context.Context, old store.Bookmark, value []byte) (store.Bookmark, bool, error) {
	if err := w.statement(); err != nil {
		return store.Bookmark{}, false, err
	}
	return w.bookmark.SwapBookmark(ctx, old, value)
}

func (w *world) regionNames() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.regions))
}

func (w *world) compare(ctx context.Context, region string, r Range, limit int) (Compared, error) {
	w.mu.Lock()
	if w.hung[region] {
		w.mu.Unlock()
		<-ctx.Done()
		return Compared{}, ctx.Err()
	}
	defer w.mu.Unlock()
	there := between(w.regions[region], r.After, r.Last, limit)
	c := Compared{Last: r.Last, Carts: len(there)}
	if len(there) == limit {
		c.Last = there[limit-1]
	}
	for _, id := range there {
		if i, found := slices.BinarySearchFunc(w.ids, id, compareIDs); !found {
			w.ids = slices.Insert(w.ids, i, id)
			c.Repaired++
		}
	}
	return c, nil
}

func (w *world) review(_ context.Context, r Range) (Reviewed, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range r.Stored {
		w.reviews[v.ID]++
	}
	return Reviewed{Cost: w.reviewCost * len(r.Stored)}, nil
}

// node is a process with an Auditor. It starts as a coordinator that has joined.
type node struct {
	*Auditor
	follower, joining, filling atomic.Bool
	offset                     atomic.Int64 // of its wall clock
}

func (w *world) start(t *testing.T, rate int, offset time.Duration) *node {
	n := new(node)
	n.offset.Store(int64(offset))
	n.Auditor = New(Options{
		Store: w, Bookmarks: w, Rate: rate,
		Tasks:       sched.NewGroup(sched.Runtime{}),
		Clock:       clock.New(func() time.Time { return time.Now().Add(time.Duration(n.offset.Load())) }, nil, nil),
		Logger:      slog.New(slog.DiscardHandler),
		Coordinates: func() bool { return !n.follower.Load() },
		Joined:      func() bool { return !n.joining.Load() },
		Filling:     n.filling.Load,
		Regions:     w.regionNames, Compare: w.compare, Review: w.review,
	})
	n.o.Tasks.Go(n.Run)
	t.Cleanup(n.stop)
	return n
}

func (n *node) stop() { n.o.Tasks.Stop() }

// after returns the node's status after d.
func (n *node) after(d time.Duration) Status {
	synctest.Sleep(d)
	return n.Status()
}

// wantLast checks the number of the last completed pass after d.
func (n *node) wantLast(t *testing.T, d time.Duration, number int64) Pass {
	t.Helper()
	s := n.after(d)
	if s.Last.Number != number {
		t.Fatalf("the last completed pass is number %d, want %d; status: %+v", s.Last.Number, number, s)
	}
	return s.Last
}

// memoryBookmark is a [store.Bookmarker] for one bookmark.
type memoryBookmark struct {
	mu    sync.Mutex
	value []byte
}

func (m *memoryBookmark) Bookmark(_ context.Context, name string) (store.Bookmark, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return store.Bookmark{Name: name, Value: m.value}, nil
}

func (m *memoryBookmark) SwapBookmark(_ context.Context, old store.Bookmark, value []byte) (store.Bookmark, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !bytes.Equal(m.value, old.Value) {
		return old, false, nil
	}
	m.value = value
	return store.Bookmark{Name: old.Name, Value: value}, true, nil
}
