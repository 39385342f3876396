package source

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Store wraps a node's store, and tracks its health.
type Store struct {
	store.Store
	Shared store.Shared    // nil if the store is local
	Log    store.ChangeLog // nil if the store is local, or with Options.FullIndex
	env    *Env

	// Down is set if the last periodic probe, or the last read of the change log, failed.
	Down atomic.Bool
	// readFailed is set if the last read of a cart failed.
	readFailed atomic.Bool
	// readLagged is set if that read took longer than laggingRead.
	readLagged atomic.Bool
}

func newStore(e *Env, o Options) *Store {
	s := &Store{Store: o.Store, Shared: o.Shared, env: e}
	if o.Shared != nil && !o.FullIndex {
		s.Log = o.Shared
	}
	return s
}

// Incarnation is like [store.Server.Incarnation]. It is always 0 for a local store, which cannot be rolled back.
func (s *Store) Incarnation() int64 {
	if s.Shared == nil {
		return 0
	}
	return s.Shared.Incarnation()
}

// Synchronous reports whether commits wait for a standby; see [store.Standbys].
func (s *Store) Synchronous() bool { return s.Shared != nil && s.Shared.Synchronous() }

// Emptied reports whether the store is known to have lost all its carts.
func (s *Store) Emptied() bool { return s.Shared != nil && s.Shared.Emptied() }

const (
	// LoadWait limits how long a request waits for a load.
	LoadWait = 2 * time.Second
	// LoadTimeout is the store's own limit. It is shorter so that the request gets the store's error.
	LoadTimeout = LoadWait - 100*time.Millisecond
	// SlowAfter is how long a load waits for a shared database before it also asks the peers.
	SlowAfter = 100 * time.Millisecond
	// RefreshBatch is how many carts background work reloads at a time.
	RefreshBatch = 64
	// RefreshPause follows each such batch.
	RefreshPause = 50 * time.Millisecond
)

// Lookup is a read of one cart that may still be in progress.
type Lookup struct {
	scheduler sched.Scheduler
	done      chan struct{} // closed once state and err are set
	state     *crdt.State
	err       error
}

// Done reports whether the read has finished.
func (l *Lookup) Done() bool { return sched.Closed(l.done) }

// Result waits for the read to finish.
func (l *Lookup) Result() (*crdt.State, error) {
	l.scheduler.Wait(l.done, nil, nil)
	return l.state, l.err
}

// Read is like Load, but fails after LoadTimeout.
func (s *Store) Read(ctx context.Context, id rules.ID) (*crdt.State, error) {
	ctx, cancel := s.env.Scheduler.WithTimeout(ctx, LoadTimeout)
	defer cancel()
	began := s.env.Clock.Elapsed()
	state, err := s.Load(ctx, id)
	s.noteRead(began, IsReadFailure(err))
	return state, err
}

// noteRead records the outcome of a read that began at the given elapsed time, and has just ended.
func (s *Store) noteRead(began int64, failed bool) {
	s.readLagged.Store(time.Duration(s.env.Clock.Elapsed()-began) > laggingRead)
	if failed != s.readFailed.Load() {
		s.readFailed.Store(failed)
	}
}

// IsReadFailure reports whether an error from Load means that the read itself failed. Errors for a missing, damaged or newer
// cart are definite results.
func IsReadFailure(err error) bool {
	return err != nil && !errors.Is(err, rules.ErrNotFound) && !errors.Is(err, store.ErrDamaged) && !errors.Is(err, store.ErrNewer)
}

// Failing reports whether the last probe or the last read has failed, so that a slow read is not worth waiting for.
func (s *Store) Failing() bool { return s.Down.Load() || s.readFailed.Load() }

// InOutage reports whether both the last probe and the last read have failed, so that background reads should wait. A probe
// alone can keep failing on a store that serves carts, if its change log is unreadable.
func (s *Store) InOutage() bool { return s.Down.Load() && s.readFailed.Load() }

// Scope says where to look for a cart that is not in memory. Each scope includes the earlier ones.
type Scope uint8

// The scopes. From ForCustomer on, they are for requests, and the other regions are asked if the store fails.
const (
	StoreOnly         Scope = iota
	StoreAndPeers           // the peers are asked if the store lacks the cart, fails, is slow or may be out of date
	ForCustomer             // the id is derived from a customer's, so the cart often does not exist
	ByID                    // other regions are also asked for a missing cart, if this region is behind one of them
	ByToken                 // they are asked for any missing cart, because the client's credentials suggest that it exists
	ByContext               // like ByToken, for a client that has seen the cart
	ByCustomerContext       // like ByContext, for a customer

	Scopes // the number of scopes
)

// LookUp reads a cart. If the caller may ask the peers instead and the store is shared, it returns after SlowAfter even if the
// read is still in progress.
func (s *Store) LookUp(ctx context.Context, id rules.ID, scope Scope) *Lookup {
	l := &Lookup{scheduler: s.env.Scheduler, done: make(chan struct{})}
	read := func() {
		l.state, l.err = s.Read(ctx, id)
		close(l.done)
	}
	if scope == StoreOnly || !s.env.Mode.SharesStore() {
		read()
		return l
	}
	s.env.Tasks.Go(read)
	slow, stop := s.env.Scheduler.After(SlowAfter)
	defer stop()
	s.env.Scheduler.Wait(l.done, slow, nil)
	return l
}

// RuleOut returns ErrNotFound for a cart that no node has, unless the store may have lost it by being emptied. That
// case gets a retryable error, because a client discards a cart for good after a not-found.
func (s *Store) RuleOut(ctx context.Context, id rules.ID) error {
	if s.Shared == nil {
		return rules.ErrNotFound
	}
	ctx, cancel := s.env.Scheduler.WithTimeout(ctx, LoadTimeout)
	defer cancel()
	switch err := s.Shared.RuleOut(ctx, id); {
	case err == nil:
		return rules.ErrNotFound
	case errors.Is(err, store.ErrEmptied):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the database was emptied, and the cart may return when it is restored; retry later", Err: err}
	default:
		return &rules.Error{Reason: rules.Unavailable, Detail: "cannot load the cart from the store; retry", Err: err}
	}
}

// Absent returns the ids that the shared store lacks, and cannot have lost by being emptied. It returns none if the store fails
// or takes longer than LoadTimeout.
func (s *Store) Absent(ctx context.Context, ids []rules.ID) []rules.ID {
	if len(ids) == 0 {
		return nil
	}
	limited, cancel := s.env.Scheduler.WithTimeout(ctx, LoadTimeout)
	defer cancel()

	began := s.env.Clock.Elapsed()
	absent, err := s.Shared.Absent(limited, ids)
	if ctx.Err() == nil { // a canceled request says nothing about the store
		s.noteRead(began, err != nil && !errors.Is(err, store.ErrEmptied))
	}
	if err != nil {
		return nil
	}
	return absent
}

const (
	// ProbeEvery is the interval at which a shared store is probed for an outage or a new incarnation. An outage triggers
	// a scan at once, because an operator takes the database down to restore a backup.
	ProbeEvery = time.Second
	// IncarnationChecks is how often the incarnation of a shared store is read between two probes, which takes no I/O.
	IncarnationChecks = 10
)

// AwaitProbe waits until the next probe is due. It returns false if wake is closed or the service stops first.
//
// The store's own check may find a new incarnation just after a probe. That ends the wait, so that relying on those
// checks does not add a second interval to the time in which a rollback is detected.
func (s *Store) AwaitProbe(wake <-chan struct{}) bool {
	steps := 1
	if s.Shared != nil {
		steps = IncarnationChecks
	}
	incarnation := s.Incarnation()
	for range steps {
		over, stop := s.env.Scheduler.After(ProbeEvery / time.Duration(steps))
		s.env.Scheduler.Wait(over, wake, s.env.Tasks.Context().Done())
		stop()
		if !sched.Closed(over) {
			return false
		}
		if s.Incarnation() != incarnation {
			break
		}
	}
	return true
}

// ProbeFails is the periodic form of Unreachable. It sends no query if the store's own check has just succeeded.
func (s *Store) ProbeFails() bool {
	responsive := s.Shared != nil && s.Shared.Responsive()
	fails := !responsive && s.Unreachable()
	s.Down.Store(fails)
	return fails
}

// MayHaveRolledBack reports whether the store is unreachable or has left the given incarnation. In both cases it may
// have lost commits.
func (s *Store) MayHaveRolledBack(incarnation int64) bool {
	return s.Unreachable() || s.Incarnation() != incarnation
}

// Unreachable queries the store, which also refreshes its incarnation.
func (s *Store) Unreachable() bool {
	_, err := s.Versions(s.env.Tasks.Context(), rules.LastID, rules.LastID, 1)
	return err != nil
}

// Difference is a resident cart that the store lacks or has in another version.
type Difference struct {
	ID     rules.ID
	First  bool // the cart is stored, and this is the first scan of its slot
	Missed bool // the store may have changes that the change log will not show
}
