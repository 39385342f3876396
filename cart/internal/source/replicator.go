package source

import (
	"time"

	"cartd/internal/base/lookup"
)

// Replicator sends changes to the other nodes, and reports on the cluster. Payloads are opaque to it. Its methods must
// not block, and must call their callbacks asynchronously, from any goroutine.
type Replicator interface {
	Sender
	Fetcher
	Members
	Progress
	Zones
	Regions
	LogRepair
}

// Sender sends changes to the other nodes of this region.
type Sender interface {
	// Replicate sends a delta to the other owners of a cart. It calls held with the start id of each one that
	// acknowledges it. The caller must not modify delta afterward.
	Replicate(id [16]byte, delta []byte, held func(holder uint64))

	// Spread sends a whole state to as many non-owners as may fail at once, in place of owners that do not respond.
	// They keep it for the owners, as in hinted handoff. It calls held like Replicate.
	Spread(id [16]byte, state []byte, held func(holder uint64))

	// Resend queues a cart for the peers that Replicate would choose and, if spread is set, for those that Spread would. The
	// replicator reads the cart's state when a link has room for it. If queued is false, the caller must send the state itself.
	Resend(id [16]byte, spread bool) (queued bool)

	// Offer sends a delta to the peer with the given start id. It lets a tombstone reach the former owners of a cart.
	Offer(peer uint64, id [16]byte, delta []byte)

	// Mark sends a watermark to the other owners of a cart. A watermark says up to which version the cart is saved or
	// durable.
	Mark(id [16]byte, mark []byte)
}

// Fetcher asks other nodes for their durable states of a cart.
type Fetcher interface {
	// Fetch asks the peers, and the regions that this one may be behind. It calls answer once with the payloads, and with
	// whether all nodes responded. lacking means that this region has at most a part of the cart, so all remote regions are
	// asked.
	Fetch(id [16]byte, lacking bool, answer func(payloads [][]byte, complete bool))

	// FetchFromHolders is like Fetch, but skips the peers that are known to hold nothing in the cart's slot.
	FetchFromHolders(id [16]byte, answer func(payloads [][]byte, complete bool))

	// AskPeers is like Fetch, but asks no remote region.
	AskPeers(id [16]byte, reach lookup.Reach, done func(lookup.Result))

	// AskRegions asks every reachable remote region for a cart, and returns their number. It calls reply once for each.
	AskRegions(id [16]byte, reply func(lookup.Result)) (asked int)

	// AskRegionsAhead is like AskRegions, but skips the regions whose changes to the cart this region is known to have.
	AskRegionsAhead(id [16]byte, reply func(lookup.Result)) (asked int)
}

// Members describes the nodes of this region, and this node's place among them.
type Members interface {
	// Peers returns how many other nodes of this region can currently hold a change.
	Peers() int

	// Alive reports whether the node with the given start id is still running.
	Alive(holder uint64) bool

	// Home returns a random slot whose first owner is this node, or -1 if there is none. The slot becomes the first
	// twelve bits of a new cart's id.
	Home() int

	// Rank returns this node's position among the owners of a cart, starting at 0.
	Rank(id [16]byte) int

	// ClockSkew returns how far the other nodes' clocks are ahead of this node's. bad reports that they outvote this
	// node, so that offset is the correction for its clock.
	ClockSkew() (offset time.Duration, bad bool)
}

// Progress reports whether this node and the others have each other's changes.
type Progress interface {
	// Synced reports whether this node has no reason to believe that it is missing changes.
	Synced() bool

	// CaughtUp reports whether this node has received the writes of all regions, apart from the most recent ones. The service
	// empties expired customer carts only then.
	CaughtUp() bool

	// CoveredPeers returns how many peers have received all of this node's unsaved changes. It shows when a lost holder has been
	// replaced.
	CoveredPeers() int

	// HandedOver reports whether enough other nodes have everything that this node has, so that it may stop.
	HandedOver() bool

	// NeedsHandover reports whether this draining node has carts that too few of the remaining peers hold.
	NeedsHandover() bool
}

// Zones lets a write wait for a peer in another zone.
type Zones interface {
	// HoldsInOtherZone reports whether the peer with the given start id counts as a holder, and is in another zone.
	HoldsInOtherZone(holder uint64) bool

	// ReachesOtherZone reports whether any peer in another zone can hold a change.
	ReachesOtherZone() bool

	// PrefersOtherZone reports whether the region has several zones, and a write quorum could be within this node's. Every write
	// calls it, so it must be cheap.
	PrefersOtherZone() bool

	// SendToOtherZone sends a whole state to one such peer. It calls held like [Sender.Replicate].
	SendToOtherZone(id [16]byte, state []byte, held func(holder uint64))
}

// Regions sends changes to the remote regions, and describes them.
type Regions interface {
	// Cross sends a delta to the cart's owners in the remote regions. The delta is either durable here, or this region
	// cannot make it safe. If held is not nil, Cross calls it with the start id of each remote node that has the delta.
	Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64))

	// CrossAndConfirm sends a cart's whole durable state to its owners in the remote regions. It calls held with the
	// region of each owner that confirms it.
	CrossAndConfirm(id [16]byte, state []byte, held func(region string))

	// Abroad returns how many nodes of remote regions can currently hold a change.
	Abroad() int

	// Regions returns the number of known regions, including this one and those that are unreachable.
	Regions() int

	// RegionCounts returns how many regions remain, including this one, and how many an operator has forgotten.
	RegionCounts() (remaining, forgotten int)

	// RemoteRegions returns the sorted names of the known remote regions that are not forgotten.
	RemoteRegions() []string

	// Recalled returns the names of the regions that this node remembers, but has not seen since startup.
	Recalled() []string

	// RegionsBehind returns the sorted names of the remote regions whose carts may be missing from this region's store.
	RegionsBehind() []string

	// ReachesAll reports whether every remote region is reachable. The service declares an incomplete cart damaged only if it
	// could ask all of them.
	ReachesAll() bool
}

// LogRepair leaves saved changes to the change logs of the regions' stores, so that the replicator's own repair covers only
// unsaved ones.
type LogRepair interface {
	// UsesLog reports whether every node of every region has a change log. Otherwise a node indexes all stored carts of its
	// slots.
	UsesLog() bool

	// Coordinates reports whether this node does the work that is needed once per region. Two nodes may briefly both
	// believe so.
	Coordinates() bool

	// SetLogReadable reports whether this node can read its log. If it cannot, another node should coordinate.
	SetLogReadable(readable bool)

	// Losses returns a count that grows whenever changes from a region may have been lost, and whether it is reachable.
	Losses(region string) (losses uint64, reachable bool)

	// QueryRegion passes a request of at most 1 MiB to cart.Service.Answer on a node of a remote region. It calls answer
	// once, with false if there is no response. It waits for as long as a slow link makes progress.
	QueryRegion(region string, request []byte, answer func(response []byte, ok bool))

	// Pulled reports the coordinator's progress with a region. The first slots have been compared with it in full.
	// current means that the store has everything that the region had saved after Losses returned losses. Until then,
	// the nodes of this region ask that one for the carts that they load.
	Pulled(region string, losses uint64, slots int, current bool)
}
