package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
)

// storeCapabilities holds the optional interfaces of a Service's store, resolved once.
type storeCapabilities struct {
	// These are nil if the store does not implement them.
	lister      store.Lister
	expiry      store.ExpiryCounter
	scrubber    store.Scrubber
	incomplete  store.IncompleteLister
	purgeTimers store.PurgeTimerStore
	leases      store.LeaseStore
	timekeeper  store.Timekeeper
	standbys    store.StandbyReporter
	emptiness   store.EmptinessDetector
	monitor     store.Monitored
	log         store.ChangeLog
	queues      store.ReviewQueues
	logDropper  store.LogDropper
	bookmarks   store.Bookmarker

	// These default to basicStore.
	store.NewerDetector
	store.RollbackDetector
	store.SynchronousStore
}

func resolveStore(s store.Store) storeCapabilities {
	return storeCapabilities{
		lister:      storeAs[store.Lister](s, nil),
		expiry:      storeAs[store.ExpiryCounter](s, nil),
		scrubber:    storeAs[store.Scrubber](s, nil),
		incomplete:  storeAs[store.IncompleteLister](s, nil),
		purgeTimers: storeAs[store.PurgeTimerStore](s, nil),
		leases:      storeAs[store.LeaseStore](s, nil),
		timekeeper:  storeAs[store.Timekeeper](s, nil),
		standbys:    storeAs[store.StandbyReporter](s, nil),
		emptiness:   storeAs[store.EmptinessDetector](s, nil),
		monitor:     storeAs[store.Monitored](s, nil),
		log:         storeAs[store.ChangeLog](s, nil),
		queues:      storeAs[store.ReviewQueues](s, nil),
		logDropper:  storeAs[store.LogDropper](s, nil),
		bookmarks:   storeAs[store.Bookmarker](s, nil),

		NewerDetector:    storeAs[store.NewerDetector](s, basicStore{}),
		RollbackDetector: storeAs[store.RollbackDetector](s, basicStore{}),
		SynchronousStore: storeAs[store.SynchronousStore](s, basicStore{}),
	}
}

// emptied reports whether the store is known to have lost all its carts.
func (c *storeCapabilities) emptied() bool { return c.emptiness != nil && c.emptiness.Emptied() }

func storeAs[T any](s store.Store, fallback T) T {
	if capability, ok := store.As[T](s); ok {
		return capability
	}
	return fallback
}

// basicStore stands in for a store that detects nothing and has no synchronous standby.
type basicStore struct{}

func (basicStore) Newer(rules.ID) bool { return false }
func (basicStore) Incarnation() int64  { return 0 }
func (basicStore) Synchronous() bool   { return false }

// replicatorCapabilities holds the optional interfaces of a Service's replicator, resolved once. A field is nil if
// there is no replicator, or if it does not implement the interface.
type replicatorCapabilities struct {
	coverage  CoverageReporter
	catchUp   CatchUpReporter
	reach     ReachReporter
	offerer   Offerer
	confirmer RegionConfirmer
	regions   RegionCounter
	log       LogReplicator
}

func resolveReplicator(r Replicator) (c replicatorCapabilities) {
	c.coverage, _ = r.(CoverageReporter)
	c.catchUp, _ = r.(CatchUpReporter)
	c.reach, _ = r.(ReachReporter)
	c.offerer, _ = r.(Offerer)
	c.confirmer, _ = r.(RegionConfirmer)
	c.regions, _ = r.(RegionCounter)
	c.log, _ = r.(LogReplicator)
	return c
}
