package source

import "cartd/internal/base/lookup"

// Topology is the part of a [Replicator] that depends on where the peers run and store their carts. It is separate because the
// released interfaces cannot gain methods.
type Topology interface {
	// HoldsInOtherZone reports whether the peer with the given start id counts as a holder, and is in another zone.
	HoldsInOtherZone(holder uint64) bool
	// ReachesOtherZone reports whether any peer in another zone can hold a change.
	ReachesOtherZone() bool
	// PrefersOtherZone reports whether the region has several zones, and a write quorum could be within this node's. Every write
	// calls it, so it must be cheap.
	PrefersOtherZone() bool
	// SendToOtherZone sends a whole state to one such peer. It calls held like Replicate.
	SendToOtherZone(id [16]byte, state []byte, held func(holder uint64))
	// Resend queues a cart for the peers that Replicate would choose and, if spread is set, for those that Spread would. The
	// replicator reads the cart's state when a link has room for it. If queued is false, the caller must send the state itself.
	Resend(id [16]byte, spread bool) (queued bool)
	// NeedsHandover reports whether this draining node has carts that too few of the remaining peers hold.
	NeedsHandover() bool
	// FetchFromHolders is like Fetch, but skips the peers that are known to hold nothing in the cart's slot.
	FetchFromHolders(id [16]byte, answer func(payloads [][]byte, complete bool))
	// AskPeers is like Fetch, but asks no remote region.
	AskPeers(id [16]byte, reach lookup.Reach, done func(lookup.Result))
	// AskRegions asks every reachable remote region for a cart, and returns their number. It calls reply once for each.
	AskRegions(id [16]byte, reply func(lookup.Result)) (asked int)
	// AskRegionsAhead is like AskRegions, but skips the regions whose changes to the cart this region is known to have.
	AskRegionsAhead(id [16]byte, reply func(lookup.Result)) (asked int)
	// RegionsBehind returns the sorted names of the remote regions whose carts may be missing from this region's store.
	RegionsBehind() []string
}

// noTopology stands in for a replicator that knows nothing of zones and stores.
type noTopology struct{ replicator Replicator }

func (noTopology) HoldsInOtherZone(uint64) bool                      { return false }
func (noTopology) ReachesOtherZone() bool                            { return false }
func (noTopology) PrefersOtherZone() bool                            { return false }
func (noTopology) SendToOtherZone([16]byte, []byte, func(uint64))    {}
func (noTopology) Resend([16]byte, bool) bool                        { return false }
func (noTopology) NeedsHandover() bool                               { return false }
func (noTopology) AskRegions([16]byte, func(lookup.Result)) int      { return 0 }
func (noTopology) AskRegionsAhead([16]byte, func(lookup.Result)) int { return 0 }
func (noTopology) RegionsBehind() []string                           { return nil }

func (t noTopology) AskPeers(id [16]byte, _ lookup.Reach, done func(lookup.Result)) {
	const lacking = false
	t.replicator.Fetch(id, lacking, withResult(done))
}

func (t noTopology) FetchFromHolders(id [16]byte, answer func([][]byte, bool)) {
	const lacking = false
	t.replicator.Fetch(id, lacking, answer)
}
