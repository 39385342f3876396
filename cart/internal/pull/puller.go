package pull

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	pollInterval     = 100 * time.Millisecond
	lonePollInterval = time.Second // without remote regions
)

// ErrUnreachable means that there is no link to a region.
var ErrUnreachable = errors.New("the region is unreachable")

// Regions is the part of the cart service's Replicator that a Puller uses.
type Regions interface {
	UsesLog() bool
	Coordinates() bool
	RemoteRegions() []string
	Losses(region string) (losses uint64, reachable bool)
	QueryRegion(region string, request []byte, answer func(response []byte, ok bool))
	Pulled(region string, losses uint64, slots int, current bool)
}

// Store is the part of [store.ChangeLog] that a Puller uses.
type Store interface {
	store.Bookmarker
	VersionsOf(ctx context.Context, ids []rules.ID) ([]store.StoredVersion, error)
	States(ctx context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error)
}

// Options configure a [Puller]. All fields are required.
type Options struct {
	Regions Regions
	Store   Store
	Tasks   *sched.Group
	Elapsed func() int64 // monotonic nanoseconds, above zero
	Wall    func() time.Time
	Logger  *slog.Logger

	// Rewinds returns a count that grows whenever the store may have lost commits.
	Rewinds func() int64
	// Decode returns a pulled state, or nil if it must not be joined into a cart that has the given vector.
	Decode func(encoded []byte, has crdt.VV) *crdt.State
	// Save commits whole states. Unless it returns an error, all are saved except for the rejected ones.
	Save func(ctx context.Context, changes []store.Change) (rejected map[rules.ID]error, err error)
}

// Status describes the pull from one remote region, since this node became the coordinator.
type Status struct {
	Region    string
	Current   bool      // no change that the region has saved is known to be missing
	LastPull  time.Time // when the region's log was last read to its end; zero if never
	FullPass  bool      // all carts are being compared
	PassSlots int       // how many of the 4,096 slots the full pass has compared
	Carts     int64     // how many states were pulled and saved
	Rejected  int       // how many carts the store rejects; a lower bound until they have been retried
	Err       error     // why the last attempt failed, or nil
}

// Puller pulls from all remote regions while this node is the coordinator. It is safe for concurrent use.
type Puller struct {
	o      Options
	ranges ranges

	mu      sync.Mutex
	sources []*source // sorted by region
}

// New returns a Puller. The caller must start [Puller.Run] in o.Tasks.
func New(o Options) *Puller { return &Puller{o: o} }

func (p *Puller) now() time.Duration { return time.Duration(p.o.Elapsed()) }

// Run starts, stops and wakes the task of each remote region, until the group is stopping.
func (p *Puller) Run() {
	for {
		regions, pause := p.o.Regions.RemoteRegions(), pollInterval
		if len(regions) == 0 {
			pause = lonePollInterval
		} else if !p.o.Regions.Coordinates() {
			regions = nil
		}
		p.pullFrom(regions)
		if !p.o.Tasks.Sleep(pause) {
			return
		}
	}
}

// pullFrom makes the sources match regions, and updates their conditions.
func (p *Puller) pullFrom(regions []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sources = slices.DeleteFunc(p.sources, func(s *source) bool {
		s.stopped = !slices.Contains(regions, s.region)
		if s.stopped {
			s.stop()
		}
		return s.stopped
	})
	for _, region := range regions {
		i, found := slices.BinarySearchFunc(p.sources, region, func(s *source, region string) int { return strings.Compare(s.region, region) })
		if !found {
			ctx, stop := context.WithCancel(p.o.Tasks.Context())
			s := &source{copier: p.newCopier(region), stop: stop, compared: -1}
			p.sources = slices.Insert(p.sources, i, s)
			p.o.Tasks.Go(func() { s.run(ctx) })
		}
		losses, reachable := p.o.Regions.Losses(region)
		p.sources[i].updateLocked(conditions{losses, p.o.Rewinds(), p.o.Regions.UsesLog()}, reachable)
	}
}

// Status returns the status of each remote region in order. It is empty unless this node pulls.
func (p *Puller) Status() (all []Status) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.sources {
		if s.latest.usesLog {
			status := s.status
			status.Region, status.Carts = s.region, s.pulled.Load()
			status.Current = s.caughtUp && status.Rejected == 0
			status.Err = s.currentErrLocked()
			all = append(all, status)
		}
	}
	return all
}

// Comparison is the result of comparing a range of carts with a remote region.
type Comparison struct {
	Reached  rules.ID // the carts up to this one have been compared
	Examined int      // how many of them the region has
	Pulled   int      // how many were ahead there, if only because their changes were not saved here yet
}

// Compare pulls the changes that the local store lacks, for up to limit of the carts that a region has in (after, last].
// It may stop sooner; the result says where. It uses no bookmark and does not retry, and it works on any node.
//
// If local is not nil, it has the versions of all local carts in the range, which saves reading them again.
func (p *Puller) Compare(
	ctx context.Context, region string, after, last rules.ID, limit int, local []store.StoredVersion,
) (Comparison, error) {
	if _, reachable := p.o.Regions.Losses(region); !reachable {
		return Comparison{}, ErrUnreachable
	}
	copier := p.newCopier(region)
	c, _, err := copier.copyRange(ctx, versionsRequest{after, last, min(max(limit, 1), maxRows)}, local)
	for _, r := range c.rejected {
		copier.logRejection(r)
	}
	return c.Comparison, err
}

// maxClaimWait allows for a range with several large carts on a slow link. A dead region delays the others for less,
// because its query fails.
const maxClaimWait = time.Minute

// ranges keeps two regions from sending the same carts at once. A range is copied from one region at a time, so the
// next one finds only versions to compare. The faster region has the larger pages and gets ahead, after which neither
// waits. The zero value is ready to use.
type ranges struct {
	mu       sync.Mutex
	claimed  []*idRange
	released sched.Signal
}

type idRange struct{ first, last rules.ID }

func (r *idRange) overlaps(o *idRange) bool {
	return compareIDs(r.first, o.last) <= 0 && compareIDs(o.first, r.last) <= 0
}

// claim waits up to maxClaimWait until no other claim overlaps the ids from first to last, and claims them.
func (r *ranges) claim(ctx context.Context, s sched.Scheduler, first, last rules.ID) (release func()) {
	own := &idRange{first, last}
	timeout, stop := s.After(maxClaimWait)
	defer stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	mayWait := func() bool { return !sched.Closed(timeout) && ctx.Err() == nil }
	for slices.ContainsFunc(r.claimed, own.overlaps) && mayWait() {
		released := r.released.Next()
		r.mu.Unlock()
		s.Wait(released, timeout, ctx.Done())
		r.mu.Lock()
	}
	r.claimed = append(r.claimed, own)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.claimed = slices.DeleteFunc(r.claimed, func(o *idRange) bool { return o == own })
		r.released.Notify()
	}
}
