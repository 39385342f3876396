package cart

import (
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	scrubEvery = 15 * time.Minute
	// scrubSoon is the delay before the first scrub, by which time the node knows its peers, and before a retry.
	scrubSoon = time.Minute
	// queryErasures pauses for erasureQueryPause after each page of erasureQueryPage stored carts.
	erasureQueryPage  = 1024
	erasureQueryPause = 50 * time.Millisecond
)

// runScrubs scrubs the store periodically until the Service is closed, so that the contents of erased and purged carts
// leave it within an hour.
func (j *janitor) runScrubs(scrubber store.Scrubber) {
	s := j.service
	for failing, wait := false, scrubSoon; s.tasks.Sleep(wait); {
		err := errors.Join(j.queryErasures(), scrubber.Scrub(s.tasks.Context()))
		switch {
		case s.tasks.Stopping():
		case err != nil && !failing:
			s.log.Warn("cannot scrub the remnants of erased carts from the store; retrying every minute", "error", err)
		case err == nil && failing:
			s.log.Info("scrubbing has recovered; the remnants of erased carts are gone from the store")
		}
		failing, wait = err != nil, scrubEvery
		if failing {
			wait = scrubSoon
		}
	}
}

// queryErasures asks the owners of every non-owned cart in the local store whether it was erased.
//
// A tombstone goes only to a cart's owners, but a former owner or a stand-in still has the cart in its store. It cannot
// simply delete that copy, which after a crash may contain writes that no owner has. Lost queries and replies are
// repeated at the next scrub.
func (j *janitor) queryErasures() error {
	s := j.service
	if !s.mode.clustered() || s.mode.sharesStore() || s.ownsAll() {
		return nil
	}
	if lister := s.storeCaps.incomplete; lister != nil {
		for _, id := range lister.Incomplete() {
			s.queryErasure(id)
		}
	}
	for after := (rules.ID{}); ; {
		page, err := s.store.Versions(s.tasks.Context(), after, rules.LastID, erasureQueryPage)
		if err != nil {
			return err
		}
		for _, v := range page {
			after = v.ID
			if v.Version != erasedVersion(v.ID) {
				s.queryErasure(v.ID)
			}
		}
		if !s.tasks.Sleep(erasureQueryPause) || len(page) < erasureQueryPage {
			return nil
		}
	}
}

// queryErasure asks the owners of a cart to send its tombstone, if there is one. An owner does not ask, because it
// receives the tombstone anyway.
func (s *Service) queryErasure(id rules.ID) {
	if s.mode.clustered() && !s.shard(id).owns(id) {
		s.replicator.Mark(id, watermark{}.encode())
	}
}

// isErasureQuery reports whether m is empty, which is how an erasure query is encoded.
func (m watermark) isErasureQuery() bool { return !m.stored.nonEmpty() && !m.durable.nonEmpty() }

// replyIfErased answers a peer's erasure query with the tombstone, if the index shows the cart as erased.
func (s *Service) replyIfErased(peer uint64, id rules.ID) {
	if r := s.replicatorCaps.offerer; r != nil && s.shard(id).isErased(id) {
		r.Offer(peer, id, tombstonePayload())
	}
}

// Erasure returns the tombstone of a cart as a payload, if this node's index shows it as erased. Otherwise it returns
// nil and queries the owners, so that a later call may succeed. It does not load the cart, and works only in a cluster.
func (s *Service) Erasure(id [16]byte) (payload []byte) {
	if s.shard(id).isErased(id) {
		return tombstonePayload()
	}
	s.queryErasure(id)
	return nil
}

// isErased reports whether the index shows a cart as erased.
func (sh *shard) isErased(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, remembered := sh.erasures.Get(id)
	return remembered || sh.versionLocked(id) == erasedVersion(id)
}

func erasedVersion(id rules.ID) uint64 { return store.VersionHash(id, &crdt.State{Erased: true}) }

func tombstonePayload() []byte {
	return crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})
}
