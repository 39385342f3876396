package cart

import (
	"cartd/cart/internal/source"
	"cartd/cart/store"
)

// Replicator sends changes to the other nodes, and reports on the cluster. It is declared in an internal package, which documents
// its parts.
type Replicator = source.Replicator

// NoPeers is the [Replicator] of a standalone node. A replicator for a test can embed it.
type NoPeers = source.NoPeers

// EffectiveDurability returns the durability for requests that name none, given the configured default. If too few regions
// remain for it, each forgotten region lowers the number by one. A region that is only unreachable, or that was never
// heard of, lowers nothing: that takes an operator's decision.
func (s *Service) EffectiveDurability(configured store.Durability) store.Durability {
	need := configured.Regions()
	if need <= 1 {
		return configured
	}
	remaining, forgotten := s.env.Peers.RegionCounts()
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
