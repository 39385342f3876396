package audit

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// DefaultRate is the number of carts that a pass audits in a second. A database also serves the audits of the remote
// regions, and those of three regions should together take under 2% of a core, even if each row is a disk read.
const DefaultRate = 250

// Options configure an [Auditor].
type Options struct {
	Store     store.Store
	Bookmarks store.Bookmarker
	Tasks     *sched.Group
	Clock     *clock.Clock
	Logger    *slog.Logger
	// Rate is the number of carts to audit in a second. If it is zero, passes run only on command.
	Rate int

	// Coordinates reports whether this node is to audit the store. It must do no I/O.
	Coordinates func() bool
	// Joined reports whether this node has heard from the other nodes and regions. It must do no I/O.
	Joined func() bool
	// Filling reports whether all carts are being pulled from a region anyway. A periodic pass waits for that to end.
	Filling func() bool
	// Regions returns the remote regions to compare with.
	Regions func() []string
	// Compare pulls what the store lacks of a region's first limit carts in r.
	Compare func(ctx context.Context, region string, r Range, limit int) (Compared, error)
	// Review checks the carts in r for unfinished login merges and erasures.
	Review func(ctx context.Context, r Range) (Reviewed, error)
}

// Range is the ids in (After, Last], and the carts that the store has there, in id order.
type Range struct {
	After, Last rules.ID
	Stored      []store.StoredVersion
}

// Compared is the result of [Options.Compare].
type Compared struct {
	Last     rules.ID // the end of the part of the range that was compared
	Carts    int      // the region's carts in that part
	Repaired int
}

// Reviewed is the result of [Options.Review].
type Reviewed struct {
	Cost   int // the load on the store, as the number of versions that it could have returned instead
	Queued int // carts that need a repair
}

// Status is a node's view of the audit.
type Status struct {
	Coordinator bool // this node runs the passes
	Rate        int  // this node's [Options.Rate]
	Known       bool // Current and Last have been read
	Current     Pass // zero unless a pass is running
	Last        Pass // the latest completed pass

	// The work of this process.
	Carts, Repaired int64
}

// Auditor audits a store while its node is the coordinator. It is safe for concurrent use.
type Auditor struct {
	o       Options
	wake    sched.Signal
	changed atomic.Bool // a command may have replaced the bookmark

	carts, repaired atomic.Int64

	mu      sync.Mutex // guards the rest; never held during I/O
	shown   *record    // immutable; nil until the bookmark is read
	running bool       // shown comes from this node's loop, so it is ahead of the bookmark
}

// New returns an Auditor. It audits nothing until [Auditor.Run] is called.
func New(o Options) *Auditor { return &Auditor{o: o} }

// Start makes the coordinator begin a pass in place of any unfinished one, and returns that pass. If rate is zero, the
// coordinator chooses. Another node notices the pass within ten seconds, or when [Auditor.Wake] is called there.
func (a *Auditor) Start(ctx context.Context, rate int) (Pass, error) {
	for ctx.Err() == nil {
		mark, err := a.o.Bookmarks.Bookmark(ctx, bookmarkName)
		if err != nil {
			return Pass{}, fmt.Errorf("read the audit's progress: %w", err)
		}
		r := decodeRecord(mark.Value)
		r.begin(a.now())
		r.Current.Requested, r.Current.Rate = true, rate
		switch _, swapped, err := r.swap(ctx, a.o.Bookmarks, mark); {
		case err != nil:
			return Pass{}, fmt.Errorf("save the audit's progress: %w", err)
		case swapped:
			a.Wake()
			return a.withRate(r.Current), nil
		}
	}
	return Pass{}, ctx.Err()
}

// Wake makes this node read the bookmark at once if it is the coordinator.
func (a *Auditor) Wake() {
	a.changed.Store(true)
	a.wake.Notify()
}

// Refresh brings [Auditor.Status] up to date by reading the bookmark, unless this node runs the passes itself.
func (a *Auditor) Refresh(ctx context.Context) error {
	a.mu.Lock()
	current := a.running
	a.mu.Unlock()
	if current {
		return nil
	}
	mark, err := a.o.Bookmarks.Bookmark(ctx, bookmarkName)
	if err != nil {
		return fmt.Errorf("read the audit's progress: %w", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.running {
		a.shown = new(decodeRecord(mark.Value))
	}
	return nil
}

// Status returns what this node last learned of the audit. It does no I/O.
func (a *Auditor) Status() Status {
	s := Status{Coordinator: a.o.Coordinates(), Rate: a.o.Rate, Carts: a.carts.Load(), Repaired: a.repaired.Load()}
	a.mu.Lock()
	defer a.mu.Unlock()
	if r := a.shown; r != nil {
		s.Known, s.Last = true, r.Last
		if a.proceeds(&r.Current) {
			s.Current = a.withRate(r.Current)
		}
	}
	return s
}

// role says whether this node runs the audit.
type role bool

const bystander, coordinator role = false, true

// show publishes the loop's record.
func (a *Auditor) show(r record, as role) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shown, a.running = &r, as == coordinator
}

// proceeds reports whether the unfinished pass p exists and is to be continued.
func (a *Auditor) proceeds(p *Pass) bool {
	enabled := p.Requested || a.o.Rate > 0
	return p.Number != 0 && enabled
}

func (a *Auditor) rateOf(p *Pass) int { return cmp.Or(max(p.Rate, 0), a.o.Rate, DefaultRate) }

func (a *Auditor) withRate(p Pass) Pass {
	p.Rate = a.rateOf(&p)
	return p
}

// now returns the wall clock, as corrected by the other nodes.
func (a *Auditor) now() time.Time { return a.o.Clock.Moment().Time.UTC() }
