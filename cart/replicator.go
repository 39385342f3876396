package cart

import "time"

// Replicator keeps the other holders of a cart up to date. What it moves is opaque to it. Its methods
// return at once, and what they are given to call back is called later, from any goroutine.
//
// For what operators are told it may have two more. CoveredPeers() int returns how many peers were given all that the database
// lacks, and ReachesAll() bool reports whether every other region can be asked. With Offer(peer uint64, id [16]byte, delta []byte),
// which sends to one peer, an erasure also reaches former owners. With Regions() int and CrossAndConfirm, a write can wait for
// other regions. RegionCounts() (remaining, forgotten int) enables [Service.EffectiveDurability].
type Replicator interface {
	// Replicate sends a delta, which must not be changed afterwards, to the other owners of a cart. It
	// calls held for each of them that has acknowledged it, with the start id of that process.
	Replicate(id [16]byte, delta []byte, held func(holder uint64))

	// Spread sends a whole cart to nodes that do not own it, in the place of owners that do not answer: as many as may
	// fail at once. They keep it for the owners. It calls held as Replicate does.
	Spread(id [16]byte, state []byte, held func(holder uint64))

	// Mark tells the other owners what this node knows of the safety of a cart.
	Mark(id [16]byte, mark []byte)

	// Cross sends a change of a cart to its owners in the other regions: one that is durable here, or one that this
	// region cannot hold. It calls held, if not nil, with the start id of each process there that has it.
	Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64))

	// Abroad returns how many processes of other regions are there to hold a change at present.
	Abroad() int

	// Peers returns how many other nodes are there to hold a change at present.
	Peers() int

	// HandedOver reports whether enough other nodes have all that this one has: it is needed no more.
	HandedOver() bool

	// ClockSkew returns by how much the clocks of the other nodes differ from this node's, and whether it is this one that
	// is wrong: then the offset is how far the right time is ahead of it.
	ClockSkew() (offset time.Duration, bad bool)

	// Alive reports whether a holder is still there.
	Alive(holder uint64) bool

	// Home returns a slot that this node is the first to own, drawn at random, or -1 where there is none: the first
	// twelve bits of the id of a cart that is to be made here.
	Home() int

	// Rank returns the place of this node among the owners of a cart: 0 is the first.
	Rank(id [16]byte) int

	// Synced reports whether this node knows of nothing that it may lack.
	Synced() bool

	// Fetch asks the other nodes for what they have in memory of a cart. It calls answer once, with the
	// whole, durable states that they have; complete tells whether all have answered. With lacking, which says that the
	// nodes of this region have a part of it at most, those of others are asked, too.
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

// RegionCounter is a [Replicator] that knows of forgotten regions. It enables [Service.EffectiveDurability].
type RegionCounter interface {
	// RegionCounts returns how many regions remain, including this one, and how many an operator has forgotten.
	RegionCounts() (remaining, forgotten int)
}
