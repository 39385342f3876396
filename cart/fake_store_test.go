package cart

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

// fakeStore is a store in memory with faults that a test controls. Several Services may use it, even after one has closed
// it. Its hooks run before an operation and without its lock, so they may block. If a hook returns an error, the operation
// fails with it and has no effect.
type fakeStore struct {
	*memstore.Store // its lock also guards the fields below

	loads       map[rules.ID]int // calls to Load, including unfinished ones
	closed      bool
	unreachable bool // Versions fails
	rows        int  // the number of versions returned so far

	rejections map[rules.ID]error // the cause for each cart that Commit rejects

	onLoad   func(context.Context, rules.ID) error
	onCommit func(context.Context, []store.Change) error
}

func newFakeStore() *fakeStore {
	return &fakeStore{Store: memstore.New(), loads: make(map[rules.ID]int)}
}

// sharedIf returns the value of Options.Shared for db.
func sharedIf(shared bool, db store.Shared) store.Shared {
	if !shared {
		return nil
	}
	return db
}

func (f *fakeStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	f.Lock()
	f.loads[id]++
	hook := f.onLoad
	f.Unlock()
	if hook != nil {
		if err := hook(ctx, id); err != nil {
			return nil, err
		}
	}
	return f.Store.Load(context.WithoutCancel(ctx), id)
}

// Commit succeeds even if ctx has ended, because tests close their Services with such a context.
func (f *fakeStore) Commit(ctx context.Context, changes []store.Change) error {
	f.Lock()
	hook := f.onCommit
	f.Unlock()
	if hook != nil {
		if err := hook(ctx, changes); err != nil {
			return err
		}
	}

	rejection := store.RefusedError{Carts: make(map[rules.ID]error)}
	for _, c := range changes {
		if cause := f.rejectionOf(c.ID); cause != nil {
			rejection.Carts[c.ID] = cause
		} else if err := f.commitOne(context.WithoutCancel(ctx), c); err != nil {
			return err
		}
	}
	if len(rejection.Carts) > 0 {
		return rejection
	}
	return nil
}

// commitOne prefers a change's delta to its state, as a journal does. It thereby checks that the delta's base is stored.
func (f *fakeStore) commitOne(ctx context.Context, c store.Change) error {
	if c.Delta != nil && c.State != nil {
		base := cmp.Or(f.state(c.ID), new(crdt.State))
		if _, err := base.Apply(c.Delta); err != nil {
			return fmt.Errorf("a change of %v was committed before its base: %w", c.ID, err)
		}
		c.State = nil
	}
	return f.Store.Commit(ctx, []store.Change{c})
}

func (f *fakeStore) rejectionOf(id rules.ID) error {
	f.Lock()
	defer f.Unlock()
	return f.rejections[id]
}

// reject makes Commit reject all changes of a cart with cause. A nil cause ends that.
func (f *fakeStore) reject(id rules.ID, cause error) {
	f.Lock()
	defer f.Unlock()
	if f.rejections == nil {
		f.rejections = make(map[rules.ID]error)
	}
	f.rejections[id] = cause
}

func (f *fakeStore) Close() error {
	f.Lock()
	defer f.Unlock()
	f.closed = true
	return nil
}

func (f *fakeStore) hookLoad(hook func(context.Context, rules.ID) error) {
	f.Lock()
	defer f.Unlock()
	f.onLoad = hook
}

func (f *fakeStore) hookCommit(hook func(context.Context, []store.Change) error) {
	f.Lock()
	defer f.Unlock()
	f.onCommit = hook
}

// blockCommits makes commits wait until release is called or their context ends. entered receives a value for each
// commit that starts waiting. A hook that is installed before the release applies to all following commits.
func (f *fakeStore) blockCommits() (entered <-chan struct{}, release func()) {
	in, gate := make(chan struct{}, 100), make(chan struct{})
	f.hookCommit(func(ctx context.Context, _ []store.Change) error {
		select {
		case <-gate:
			return nil
		default:
		}
		in <- struct{}{}
		select {
		case <-gate:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return in, sync.OnceFunc(func() { close(gate) })
}

// failCommits makes every commit fail with err. A nil err ends that.
func (f *fakeStore) failCommits(err error) {
	if err == nil {
		f.hookCommit(nil)
		return
	}
	f.hookCommit(func(context.Context, []store.Change) error { return err })
}

func (f *fakeStore) state(id rules.ID) *crdt.State {
	f.Lock()
	defer f.Unlock()
	return f.Carts[id]
}

func (f *fakeStore) put(id rules.ID, s *crdt.State) {
	f.Lock()
	defer f.Unlock()
	f.Carts[id] = s
}

// commitState commits a state without any node seeing it. Unlike put, it adds to the review queues.
func (f *fakeStore) commitState(t *testing.T, id rules.ID, state *crdt.State) {
	t.Helper()
	if err := f.Commit(t.Context(), []store.Change{{ID: id, State: state}}); err != nil {
		t.Fatal(err)
	}
}

// allLoads returns the total number of calls to Load.
func (f *fakeStore) allLoads() (n int) {
	f.Lock()
	defer f.Unlock()
	for _, loads := range f.loads {
		n += loads
	}
	return n
}

func (f *fakeStore) loadsOf(id rules.ID) int {
	f.Lock()
	defer f.Unlock()
	return f.loads[id]
}

func (f *fakeStore) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	page, err := f.Store.Versions(ctx, after, last, limit)

	f.Lock()
	defer f.Unlock()
	if f.unreachable {
		return nil, store.ErrUnavailable
	}
	f.rows += len(page)
	return page, err
}

// failUnavailable makes commits fail with ErrUnavailable until release is called.
func (f *fakeStore) failUnavailable(cause string) (release func()) {
	f.hookCommit(func(context.Context, []store.Change) error { return fmt.Errorf("%w: %s", store.ErrUnavailable, cause) })
	return func() { f.hookCommit(nil) }
}

// hangCommits makes each commit block until its context ends.
func (f *fakeStore) hangCommits() {
	f.hookCommit(func(ctx context.Context, _ []store.Change) error { <-ctx.Done(); return ctx.Err() })
}

// rollBack replaces a stored cart with an earlier state, or deletes it if s is nil.
func (f *fakeStore) rollBack(id rules.ID, s *crdt.State) {
	f.Lock()
	defer f.Unlock()
	f.Carts[id] = s
	if s == nil {
		delete(f.Carts, id)
	}
}

// setUnreachable sets whether Versions fails, which is how the service probes its store.
func (f *fakeStore) setUnreachable(away bool) {
	f.Lock()
	defer f.Unlock()
	f.unreachable = away
}

// versionsRead returns how many versions the store has returned so far.
func (f *fakeStore) versionsRead() int {
	f.Lock()
	defer f.Unlock()
	return f.rows
}

// nullStore accepts every commit immediately and stores nothing.
type nullStore struct{ *memstore.Store }

func newNullStore() nullStore { return nullStore{memstore.New()} }

func (nullStore) Commit(context.Context, []store.Change) error { return nil }
