package lease

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
)

const (
	// Interval is the time between a node's heartbeats.
	Interval = time.Second
	// Duration is how long other nodes respect a heartbeat. All releases must agree on it.
	Duration = 3 * time.Second
	// WaryTime is how long a node expects an unannounced writer to keep running.
	WaryTime = 5 * time.Minute

	// validity is how long a node relies on its own heartbeat. The margin covers clocks that run at different rates.
	validity = Duration - Interval/2
	// retryInterval replaces Interval while a node is not admitted.
	retryInterval = 100 * time.Millisecond
)

// Store keeps the record. It is the part of store.Leases that a Keeper uses.
type Store interface {
	Lease(ctx context.Context) ([]byte, error)
	SwapLease(ctx context.Context, old, next []byte) (swapped bool, err error)
}

// Options configure a [Keeper]. All fields are required.
type Options struct {
	Store    Store
	HasCarts func(context.Context) (bool, error)
	Tasks    *sched.Group
	Elapsed  func() int64 // monotonic nanoseconds
	Logger   *slog.Logger
	// OnAlone is called when this node takes the lease after other nodes have used the store. It must not block.
	OnAlone func()
}

// Keeper takes part in the protocol for one node. It is safe for concurrent use.
type Keeper struct {
	o        Options
	stamps   atomic.Uint64
	standing atomic.Pointer[standing]
	mu       sync.Mutex // serializes updates of standing

	heart // only Run and then Release use it
}

// standing is what a node may rely on. It is immutable once published. Times are in elapsed nanoseconds.
type standing struct {
	alone         bool   // this node took the lease, and has seen no other node since
	term          uint32 // incremented whenever the copies in memory become suspect
	first         uint64 // the stamp at which the term began
	admittedUntil int64  // if alone is set, the lease ends then too
	waryUntil     int64  // 0 unless an unannounced writer may be running
	sharedUntil   int64  // when this node last became alone, if other nodes ran before
	regionUntil   int64  // until when a region counts as running on the store
	failed        bool   // the last heartbeat failed
	failures      uint32 // counts the failed heartbeats

	replaced chan struct{} // closed when there is a newer standing
}

// New returns a Keeper. The caller must start [Keeper.Run].
func New(o Options) *Keeper {
	k := &Keeper{o: o, heart: heart{node: rand.Text()}}
	k.standing.Store(&standing{replaced: make(chan struct{})})
	return k
}

// update publishes a changed copy of the standing.
func (k *Keeper) update(change func(*standing)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old := k.standing.Load()
	next := *old
	next.replaced = make(chan struct{})
	change(&next)
	k.standing.Store(&next)
	close(old.replaced)
}

// Stamp returns the stamp for a read of the store that starts after the call.
func (k *Keeper) Stamp() uint64 { return k.stamps.Add(1) }

func (k *Keeper) trusts(s *standing) bool {
	return s.alone && s.waryUntil == 0 && k.o.Elapsed() < s.admittedUntil
}

// Required returns the lowest stamp with which a copy includes all writes that any node has acknowledged so far.
func (k *Keeper) Required() uint64 {
	if s := k.standing.Load(); k.trusts(s) {
		return s.first
	}
	return k.stamps.Load() + 1
}

// Term returns the number of this node's term as the holder, or 0 if it cannot trust its memory now.
func (k *Keeper) Term() uint32 {
	if s := k.standing.Load(); k.trusts(s) {
		return s.term
	}
	return 0
}

// Unchallenged reports whether this node has seen no sign of another node since stamp, although its lease may have
// lapsed. Such a copy is the best there is while the store cannot be read.
func (k *Keeper) Unchallenged(stamp uint64) bool {
	s := k.standing.Load()
	return s.alone && stamp >= s.first
}

// Shorten reduces a stamp to 32 bits, from which [Keeper.Restore] recovers a stamp that is no newer.
func (k *Keeper) Shorten(stamp uint64) uint32 {
	if s := k.standing.Load(); stamp >= s.first {
		return s.term
	}
	return 0
}

// Restore is the inverse of [Keeper.Shorten].
func (k *Keeper) Restore(short uint32) uint64 {
	if s := k.standing.Load(); short == s.term {
		return s.first
	}
	return 0
}

// SharedWithin reports whether another node may have used the store within the last d.
func (k *Keeper) SharedWithin(d time.Duration) bool {
	s := k.standing.Load()
	sharedRecently := s.sharedUntil != 0 && k.o.Elapsed()-s.sharedUntil < int64(d)
	return !s.alone || sharedRecently
}

// BesideRegion reports whether a node of a region has marked the record within [RegionTime].
func (k *Keeper) BesideRegion() bool {
	until := k.standing.Load().regionUntil
	return until != 0 && k.o.Elapsed() < until
}

// Admitted reports whether a write that has been committed may be acknowledged now, because no other node holds the
// lease.
func (k *Keeper) Admitted() bool { return k.o.Elapsed() < k.standing.Load().admittedUntil }

// AwaitAdmission waits until this node is admitted. It returns false if ctx ends, a heartbeat fails meanwhile, or waiting
// out a lease was not enough.
func (k *Keeper) AwaitAdmission(ctx context.Context) bool {
	scheduler := k.o.Tasks.Scheduler()
	over, stop := scheduler.After(Duration + Interval)
	defer stop()
	s := k.standing.Load()
	for failures := s.failures; !k.Admitted(); {
		scheduler.Wait(s.replaced, over, ctx.Done())
		s = k.standing.Load()
		if s.failures != failures || sched.Closed(over) || ctx.Err() != nil {
			return k.Admitted()
		}
	}
	return true
}

// Suspect reports that a cart has changed in the store although this node held the lease.
func (k *Keeper) Suspect() {
	k.update(func(s *standing) {
		if s.waryUntil == 0 {
			k.o.Logger.Warn("a cart was changed by another program, such as cartd restore; reading carts from the database for every request", "for", WaryTime)
		}
		s.waryUntil = k.o.Elapsed() + int64(WaryTime)
	})
}
