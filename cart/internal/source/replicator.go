package source

import "time"

// Replicator sends changes to the other nodes, and reports on the cluster. Payloads are opaque to it. Its methods must
// not block, and must call their callbacks asynchronously, from any goroutine.
//
// Further capabilities are optional; [FullReplicator] lists them.
type Replicator interface {
	// Replicate sends a delta to the other owners of a cart. It calls held with the start id of each one that
	// acknowledges it. The caller must not modify delta afterward.
	Replicate(id [16]byte, delta []byte, held func(holder uint64))

	// Spread sends a whole state to as many non-owners as may fail at once, in place of owners that do not respond.
	// They keep it for the owners, as in hinted handoff. It calls held like Replicate.
	Spread(id [16]byte, state []byte, held func(holder uint64))

	// Mark sends a watermark to the other owners of a cart. A watermark says up to which version the cart is saved or
	// durable.
	Mark(id [16]byte, mark []byte)

	// Cross sends a delta to the cart's owners in the remote regions. The delta is either durable here, or this region
	// cannot make it safe. If held is not nil, Cross calls it with the start id of each remote node that has the delta.
	Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64))

	// Abroad returns how many nodes of remote regions can currently hold a change.
	Abroad() int

	// Peers returns how many other nodes of this region can currently hold a change.
	Peers() int

	// HandedOver reports whether enough other nodes have everything that this node has, so that it may stop.
	HandedOver() bool

	// ClockSkew returns how far the other nodes' clocks are ahead of this node's. bad reports that they outvote this
	// node, so that offset is the correction for its clock.
	ClockSkew() (offset time.Duration, bad bool)

	// Alive reports whether the node with the given start id is still running.
	Alive(holder uint64) bool

	// Home returns a random slot whose first owner is this node, or -1 if there is none. The slot becomes the first
	// twelve bits of a new cart's id.
	Home() int

	// Rank returns this node's position among the owners of a cart, starting at 0.
	Rank(id [16]byte) int

	// Synced reports whether this node has no reason to believe that it is missing changes.
	Synced() bool

	// Fetch asks the other nodes for their durable states of a cart. It calls answer once with the payloads, and with
	// whether all nodes responded. lacking means that this region has at most a part of the cart, so remote regions are
	// asked too.
	Fetch(id [16]byte, lacking bool, answer func(payloads [][]byte, complete bool))
}

// FullReplicator is a [Replicator] with every optional capability. An implementation should assert that it satisfies
// this interface, so that renaming a method fails to compile. The interface grows when a capability is added.
type FullReplicator interface {
	Replicator
	CoverageReporter
	CatchUpReporter
	ReachReporter
	Offerer
	RegionConfirmer
	RegionCounter
	LogReplicator
}

// CoverageReporter is a [Replicator] that knows when a lost holder has been replaced. Without it, the changes that the
// holder may have had count as under-replicated until they are saved.
type CoverageReporter interface {
	// CoveredPeers returns how many peers have received all of this node's unsaved changes.
	CoveredPeers() int
}

// CatchUpReporter is a [Replicator] that tracks anti-entropy with remote regions. The service empties expired customer
// carts only while it is caught up.
type CatchUpReporter interface {
	// CaughtUp reports whether this node has received the writes of all regions, apart from the most recent ones.
	CaughtUp() bool
}

// ReachReporter is a [Replicator] that knows which regions are reachable. The service declares an incomplete cart
// damaged only if it could ask all of them.
type ReachReporter interface {
	// ReachesAll reports whether every remote region is reachable.
	ReachesAll() bool
}

// Offerer is a [Replicator] that can address a single peer. It lets a tombstone reach the former owners of a cart.
type Offerer interface {
	// Offer sends a delta to the peer with the given start id.
	Offer(peer uint64, id [16]byte, delta []byte)
}

// RegionConfirmer is a [Replicator] that lets a write wait for remote regions. Without it there is only one region.
type RegionConfirmer interface {
	// Regions returns the number of known regions, including this one and those that are unreachable.
	Regions() int
	// CrossAndConfirm sends a cart's whole durable state to its owners in the remote regions. It calls held with the
	// region of each owner that confirms it.
	CrossAndConfirm(id [16]byte, state []byte, held func(region string))
}

// RegionCounter is a [Replicator] that knows of forgotten regions. It enables cart.Service.EffectiveDurability.
type RegionCounter interface {
	// RegionCounts returns how many regions remain, including this one, and how many an operator has forgotten.
	RegionCounts() (remaining, forgotten int)
}

// LogReplicator is a [Replicator] that can leave saved changes to the change logs of the regions' stores, so that its own
// repair covers only unsaved ones. Without it, a node indexes all stored carts of its slots.
type LogReplicator interface {
	// UsesLog reports whether every node of every region has a change log. Otherwise repair needs the index.
	UsesLog() bool
	// Coordinates reports whether this node does the work that is needed once per region. Two nodes may briefly both
	// believe so.
	Coordinates() bool
	// SetLogReadable reports whether this node can read its log. If it cannot, another node should coordinate.
	SetLogReadable(readable bool)
	// RemoteRegions returns the sorted names of the known remote regions that are not forgotten.
	RemoteRegions() []string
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
