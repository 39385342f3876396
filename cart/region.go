package cart

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// regions is the state of cross-region replication that is not kept per cart.
//
// Each region has its own database, and normally sends the others only durable changes. It sends a pending change only
// if neither its own nodes nor its database can make it safe. Anti-entropy between the regions recovers lost messages.
type regions struct {
	outbound outboundCarts
	lags     lags
}

// outboundCarts lists the carts with durable changes that have not been sent to remote regions yet.
type outboundCarts struct {
	mu    sync.Mutex
	carts []*resident
}

// add appends a cart, and reports whether the list was empty.
func (x *outboundCarts) add(r *resident) (first bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.carts = append(x.carts, r)
	return len(x.carts) == 1
}

func (x *outboundCarts) take() []*resident {
	x.mu.Lock()
	defer x.mu.Unlock()
	taken := x.carts
	x.carts = nil
	return taken
}

// sendToRegionsLocked queues a local change that has just become durable for the remote regions. Changes to a cart
// within outboundDelay are merged into one delta.
func (r *resident) sendToRegionsLocked(c *change) {
	s := r.service
	if !c.author || !s.mode.clustered() || s.replicator.Abroad() == 0 {
		return
	}
	switch {
	case r.outbound == nil:
		r.outbound = c.delta
		if s.regions.outbound.add(r) {
			s.tasks.Go(s.sendOutbound)
		}
	case r.outbound.Adjoins(c.delta):
		r.outbound = crdt.Merge(r.outbound, c.delta)
	default: // a delta implies removals by the range that it covers, so deltas with a gap cannot be merged
		r.outbound = &crdt.Delta{State: *c.state}
	}
}

// outboundDelay is how long a durable change waits for further changes to the same cart.
const outboundDelay = 2 * time.Millisecond

// sendOutbound waits for outboundDelay, and then sends all queued changes to the remote regions.
func (s *Service) sendOutbound() {
	if !s.tasks.Sleep(outboundDelay) {
		return
	}
	for _, r := range s.regions.outbound.take() {
		r.mu.Lock()
		r.flushOutboundLocked()
		r.mu.Unlock()
	}
}

// flushOutboundLocked sends r's queued changes to the remote regions.
func (r *resident) flushOutboundLocked() {
	if r.outbound != nil {
		r.service.replicator.Cross(r.id, crdt.AppendDelta(nil, r.outbound), true, nil)
		r.outbound = nil
	}
}

// askRegionsLocked asks remote regions to hold the cart's pending changes, because neither this region's nodes nor its
// database have made c safe. It asks only once per change.
func (c *change) askRegionsLocked() {
	r := c.resident
	s := r.service
	if c.asked || !s.regionsReachable() {
		return
	}
	payload, held := r.wholeLocked()
	for _, other := range r.pending {
		other.asked = true
	}
	s.counters.remoteHolds.Add(1)
	s.replicator.Cross(r.id, payload, false, held)
}

// regionsReachable reports whether enough nodes of remote regions are reachable to form a write quorum.
func (s *Service) regionsReachable() bool {
	return s.mode.clustered() && s.replicator.Abroad() >= s.tolerate
}

// Arrive is like [Service.Deliver], for a payload from a remote region. If durable is set, the changes count as durable
// here too. Otherwise this node is asked to hold them because their own region cannot.
func (s *Service) Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool) {
	d := s.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	// An event that sets no expiry, such as a repricing, is backdated and says nothing about the lag.
	if updated := d.Lifetime.Updated; updated != 0 && d.Lifetime.Expires != 0 {
		s.regions.lags.of(region).observe(max(0, s.clock.Wall().Sub(updated.Time())), s.clock.Elapsed())
	}
	return s.receive(0, id, d, payload, durable)
}

// A write that must survive the loss of its region is sent up to confirmTries times, confirmWait apart, because a
// failing bridge may drop it.
const (
	confirmTries = 2
	confirmWait  = 600 * time.Millisecond
)

// EffectiveDurability returns the durability for requests that name none, given the configured default. If too few regions
// remain for it, each forgotten region lowers the number by one. A region that is only unreachable, or that was never
// heard of, lowers nothing: that takes an operator's decision.
func (s *Service) EffectiveDurability(configured store.Durability) store.Durability {
	need := configured.Regions()
	if need <= 1 {
		return configured
	}
	counter := s.replicatorCaps.regions
	if counter == nil {
		return configured
	}
	remaining, forgotten := counter.RegionCounts()
	return configured&store.Database | store.InRegions(min(need, max(remaining, need-forgotten)))
}

// awaitRegionsLocked waits until as many regions as want requires hold a state that is durable here. It returns how
// many do, or 0 if want names no regions. It releases r.mu while it waits.
//
// It sends the whole cart. A node would hold a delta without knowing whether its region has the base, and checking that
// would take a second round trip.
func (s *Service) awaitRegionsLocked(ctx context.Context, r *resident, state *crdt.State, want store.Durability) (regions int, enough bool) {
	need, all := want.Regions(), 1
	if need == 0 {
		return 0, true
	}
	remote := s.replicatorCaps.confirmer
	if remote != nil {
		all = remote.Regions()
	}
	if need < 0 {
		need = all
	}
	if need == 1 || need > all {
		return 1, need == 1
	}
	var others []string
	held := func(region string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Contains(others, region) {
			others = append(others, region)
			r.broadcastLocked()
		}
	}
	for try := 0; try < confirmTries && !enough && ctx.Err() == nil; try++ {
		// A remote owner that has not loaded the cart tracks its version from the deltas. If the state did not end
		// where they end, the version would be wrong, and anti-entropy would load the cart needlessly.
		r.flushOutboundLocked()
		if r.durable != nil && extentOf(r.durable).covers(state) {
			state = r.durable
		}
		remote.CrossAndConfirm(r.id, statePayload(state), held)
		over, stop := s.scheduler.After(confirmWait)
		enough = r.awaitLocked(ctx, over, func() bool { return 1+len(others) >= need })
		stop()
	}
	return 1 + len(others), enough
}

var errTooFewRegions = &rules.Error{Reason: rules.NotDurable, Detail: "the write has taken effect, but fewer regions hold it than requested; " +
	"retry it with the same Idempotency-Key"}

// Lag is the replication lag from one remote region: the age of its changes on arrival, measured from their authors'
// timestamps.
type Lag struct {
	Latencies               // since startup
	Recent    time.Duration // the maximum over the last 10 to 20 s, or 0 if nothing arrived
}

// lag measures one region's Lag.
type lag struct {
	latencies

	mu     sync.Mutex
	window int64            // elapsed time divided by lagWindow
	peak   [2]time.Duration // the maximum in the current window and in the previous one
}

const lagWindow = 10 * time.Second

// advanceLocked moves to the window that contains now. The caller must hold l.mu.
func (l *lag) advanceLocked(now int64) {
	window := now / int64(lagWindow)
	switch {
	case window == l.window+1:
		l.peak = [2]time.Duration{0, l.peak[0]}
	case window > l.window:
		l.peak = [2]time.Duration{}
	}
	l.window = max(l.window, window)
}

func (l *lag) observe(d time.Duration, now int64) {
	l.latencies.observe(d)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	l.peak[0] = max(l.peak[0], d)
}

func (l *lag) read(now int64) Lag {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceLocked(now)
	return Lag{l.latencies.read(), max(l.peak[0], l.peak[1])}
}

// lags holds the lag of each remote region.
type lags struct {
	mu sync.Mutex
	by map[string]*lag
}

// maxRegions limits the number of regions whose lag is recorded.
const maxRegions = 64

func (l *lags) of(region string) *lag {
	l.mu.Lock()
	defer l.mu.Unlock()
	regionLag := l.by[region]
	if regionLag == nil {
		regionLag = new(lag)
		if len(l.by) < maxRegions {
			if l.by == nil {
				l.by = make(map[string]*lag)
			}
			l.by[region] = regionLag
		}
	}
	return regionLag
}

func (l *lags) read(now int64) map[string]Lag {
	l.mu.Lock()
	by := maps.Clone(l.by)
	l.mu.Unlock()
	byRegion := make(map[string]Lag, len(by))
	for region, lag := range by {
		byRegion[region] = lag.read(now)
	}
	return byRegion
}
