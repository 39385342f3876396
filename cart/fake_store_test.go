package cart

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// fakeStore is an in-memory store. Its hooks run before an operation and without its lock, so they may block. If a hook
// returns an error, the operation fails with it and has no effect.
type fakeStore struct {
	mu          sync.Mutex
	carts       map[rules.ID]*crdt.State
	unjoined    map[rules.ID][]*crdt.Delta // deltas whose base is missing
	loads       map[rules.ID]int           // calls to Load, including unfinished ones
	purges      []crdt.Timestamp
	closed      bool
	unreachable bool // Versions fails
	rows        int  // the number of versions returned so far

	rejections map[rules.ID]error // the cause for each cart that Commit rejects

	onLoad   func(context.Context, rules.ID) error
	onCommit func(context.Context, []store.Change) error
}

func newFakeStore() *fakeStore {
	return &fakeStore{carts: make(map[rules.ID]*crdt.State), unjoined: make(map[rules.ID][]*crdt.Delta), loads: make(map[rules.ID]int)}
}

func (f *fakeStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	f.mu.Lock()
	f.loads[id]++
	hook := f.onLoad
	f.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, id); err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	s := f.carts[id]
	f.mu.Unlock()
	if s == nil {
		return nil, rules.ErrNotFound
	}
	// Like a real store, return a freshly decoded copy.
	return crdt.DecodeState(crdt.AppendState(nil, s))
}

func (f *fakeStore) Commit(ctx context.Context, changes []store.Change) error {
	f.mu.Lock()
	hook := f.onCommit
	f.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, changes); err != nil {
			return err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	rejection := store.RefusedError{Carts: make(map[rules.ID]error)}
	for _, c := range changes {
		if cause := f.rejections[c.ID]; cause != nil {
			rejection.Carts[c.ID] = cause
			continue
		}
		s := f.carts[c.ID]
		if s == nil {
			s = new(crdt.State)
		}
		if c.Delta == nil {
			s = crdt.Join(s, c.State)
		} else if next, err := s.Apply(c.Delta); err == nil {
			s = next
		} else if c.State == nil {
			f.unjoined[c.ID] = append(f.unjoined[c.ID], c.Delta)
		} else {
			return fmt.Errorf("a change of %v was committed before its base: %w", c.ID, err)
		}
		s = f.joinWaitingLocked(c.ID, s)
		if s.Erased || len(s.VV) > 0 {
			f.carts[c.ID] = s
		}
	}
	if len(rejection.Carts) > 0 {
		return rejection
	}
	return nil
}

// reject makes Commit reject all changes of a cart with cause. A nil cause ends that.
func (f *fakeStore) reject(id rules.ID, cause error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rejections == nil {
		f.rejections = make(map[rules.ID]error)
	}
	f.rejections[id] = cause
}

func (f *fakeStore) Purge(_ context.Context, before crdt.Timestamp) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.purges = append(f.purges, before)
	n := 0
	for id, s := range f.carts {
		if s.Lifetime.Expires != 0 && s.Lifetime.Expires < before {
			delete(f.carts, id)
			n++
		}
	}
	return n, nil
}

func (f *fakeStore) Expired(_ context.Context, before crdt.Timestamp) (expired, all int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.carts {
		if s.Lifetime.Expires != 0 && s.Lifetime.Expires < before {
			expired++
		}
	}
	return expired, len(f.carts), nil
}

func (f *fakeStore) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return nil
}

func (f *fakeStore) hookLoad(hook func(context.Context, rules.ID) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onLoad = hook
}

func (f *fakeStore) hookCommit(hook func(context.Context, []store.Change) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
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
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.carts[id]
}

func (f *fakeStore) put(id rules.ID, s *crdt.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.carts[id] = s
}

// allLoads returns the total number of calls to Load.
func (f *fakeStore) allLoads() (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, loads := range f.loads {
		n += loads
	}
	return n
}

func (f *fakeStore) loadsOf(id rules.ID) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.loads[id]
}

func (f *fakeStore) Versions(_ context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unreachable {
		return nil, store.ErrUnavailable
	}
	var all []store.StoredVersion
	for id, s := range f.carts {
		if bytes.Compare(id[:], after[:]) > 0 && bytes.Compare(id[:], last[:]) <= 0 {
			all = append(all, store.StoredVersion{ID: id, Version: store.VersionHash(id, s)})
		}
	}
	slices.SortFunc(all, func(a, b store.StoredVersion) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	all = all[:min(limit, len(all))]
	f.rows += len(all)
	return all, nil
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
	f.mu.Lock()
	defer f.mu.Unlock()
	f.carts[id] = s
	if s == nil {
		delete(f.carts, id)
	}
}

// setUnreachable sets whether Versions fails, which is how the service probes its store.
func (f *fakeStore) setUnreachable(away bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unreachable = away
}

// versionsRead returns how many versions the store has returned so far.
func (f *fakeStore) versionsRead() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rows
}

// nullStore accepts every commit immediately and stores nothing.
type nullStore struct{}

func (nullStore) Load(context.Context, rules.ID) (*crdt.State, error) { return nil, rules.ErrNotFound }
func (nullStore) Commit(context.Context, []store.Change) error        { return nil }
func (nullStore) Purge(context.Context, crdt.Timestamp) (int, error)  { return 0, nil }
func (nullStore) Close() error                                        { return nil }

func (nullStore) Expired(context.Context, crdt.Timestamp) (expired, all int, err error) {
	return 0, 0, nil
}

func (nullStore) Versions(context.Context, rules.ID, rules.ID, int) ([]store.StoredVersion, error) {
	return nil, nil
}

// onePageStore lists all carts of a kind in one page, and never purges.
type onePageStore struct{ *fakeStore }

func (f onePageStore) List(_ context.Context, q store.Query) (carts []store.Listed, _ *store.Position, _ error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, state := range f.carts {
		if rules.KindOf(state) == q.Kind {
			carts = append(carts, store.Listed{ID: id, State: state})
		}
	}
	return carts, nil, nil
}

func (onePageStore) Purge(context.Context, crdt.Timestamp) (int, error)        { return 0, nil }
func (onePageStore) Expired(context.Context, crdt.Timestamp) (int, int, error) { return 0, 1, nil }

// rollbackStore is a store.RollbackDetector whose incarnation the test sets.
type rollbackStore struct {
	*fakeStore
	incarnation atomic.Int64
}

func (r *rollbackStore) Incarnation() int64 { return r.incarnation.Load() }

// detectingStore is a store.RollbackDetector and store.EmptinessDetector that the test controls.
type detectingStore struct {
	*fakeStore
	emptied  atomic.Bool
	restarts atomic.Int64
}

func (w *detectingStore) Incarnation() int64 { return 1 + w.restarts.Load() }
func (w *detectingStore) Emptied() bool      { return w.emptied.Load() }

func (w *detectingStore) RuleOut(context.Context, rules.ID) error {
	if w.Emptied() {
		return store.ErrEmptied
	}
	return nil
}

// joinWaitingLocked joins the unjoined deltas of a cart into s, as far as it has their bases.
func (f *fakeStore) joinWaitingLocked(id rules.ID, s *crdt.State) *crdt.State {
	for before := -1; before != len(f.unjoined[id]); {
		before = len(f.unjoined[id])
		f.unjoined[id] = slices.DeleteFunc(f.unjoined[id], func(d *crdt.Delta) bool {
			next, err := s.Apply(d)
			if err == nil {
				s = next
			}
			return err == nil
		})
	}
	return s
}
