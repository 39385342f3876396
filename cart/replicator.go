package cart

import (
	"cartd/cart/internal/source"
	"cartd/cart/store"
)

// The interfaces to the other nodes. They are declared in an internal package, which documents their methods.
type (
	// Replicator sends changes to the other nodes, and reports on the cluster. Its methods must not block, and must
	// call their callbacks asynchronously, from any goroutine.
	Replicator = source.Replicator
	// FullReplicator is a [Replicator] with every optional capability.
	FullReplicator = source.FullReplicator
	// CoverageReporter is a [Replicator] that knows when a lost holder has been replaced.
	CoverageReporter = source.CoverageReporter
	// CatchUpReporter is a [Replicator] that tracks anti-entropy with remote regions.
	CatchUpReporter = source.CatchUpReporter
	// ReachReporter is a [Replicator] that knows which regions are reachable.
	ReachReporter = source.ReachReporter
	// Offerer is a [Replicator] that can address a single peer.
	Offerer = source.Offerer
	// RegionConfirmer is a [Replicator] that lets a write wait for remote regions.
	RegionConfirmer = source.RegionConfirmer
	// RegionCounter is a [Replicator] that knows of forgotten regions.
	RegionCounter = source.RegionCounter
	// LogReplicator is a [Replicator] that can leave saved changes to the change logs of the regions' stores.
	LogReplicator = source.LogReplicator
)

// EffectiveDurability returns the durability for requests that name none, given the configured default. If too few regions
// remain for it, each forgotten region lowers the number by one. A region that is only unreachable, or that was never
// heard of, lowers nothing: that takes an operator's decision.
func (s *Service) EffectiveDurability(configured store.Durability) store.Durability {
	need := configured.Regions()
	if need <= 1 {
		return configured
	}
	counter := s.env.Peers.RegionCounter
	if counter == nil {
		return configured
	}
	remaining, forgotten := counter.RegionCounts()
	return configured.WithRegions(min(need, max(remaining, need-forgotten)))
}

// RegionsBehind returns the sorted names of the remote regions whose carts may be missing from this region's store, because they
// are unreachable, have no database, or have not been caught up with.
func (s *Service) RegionsBehind() []string { return s.env.Peers.RegionsBehind() }

// UsesLog reports whether this node finds missed changes through the store's change log. Otherwise a node of a cluster
// indexes all stored carts of its slots, because its store has no log or some other node writes none.
func (s *Service) UsesLog() bool { return s.env.UsesLog() }

// Repaired tells the Service that a peer has sent all its unsaved changes. The log has the rest of what this node
// missed, so it is read at once.
func (s *Service) Repaired() { s.repair.ReadSoon() }
