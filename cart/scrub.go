package cart

import (
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// This file sees to it that the content of erased and purged carts leaves the store, within an hour.
//
// An erasure goes to the owners of a cart. A node that owned it earlier, or stood in for an owner, still has it in its file. It
// does not delete such a copy, which after a crash may have writes that no owner has. It asks the owners, by a watermark that tells
// nothing; they look into their index, and answer with the erasure if there is one. What is lost on the way is asked again.

const (
	scrubEvery = 15 * time.Minute
	// scrubSoon is after the start, when the node knows its peers, and after a failure.
	scrubSoon = time.Minute
	// So many stored carts are gone through at once, with a pause after them.
	erasureQueryPage  = 1024
	erasureQueryPause = 50 * time.Millisecond
)

// scrubbing scrubs a store until the Service is closed.
func (j *janitor) runScrubs(scrubber store.Scrubber) {
	s := j.service
	for failing, wait := false, scrubSoon; s.tasks.Sleep(wait); {
		err := errors.Join(j.queryErasures(), scrubber.Scrub(s.tasks.Context()))
		switch {
		case s.tasks.Stopping():
		case err != nil && !failing:
			s.log.Warn("what is left of erased carts stays in the store for now", "error", err)
		case err == nil && failing:
			s.log.Info("what was left of erased carts is gone from the store")
		}
		if failing, wait = err != nil, scrubEvery; failing {
			wait = scrubSoon
		}
	}
}

// inquireAll asks about all carts that are in a file of this node's own, and that others own.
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
			if after = v.ID; v.Version != erasedVersion(v.ID) {
				s.queryErasure(v.ID)
			}
		}
		if !s.tasks.Sleep(erasureQueryPause) || len(page) < erasureQueryPage {
			return nil
		}
	}
}

func (s *Service) ownsAll() bool {
	own := allOfShard
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		own &= sh.own
		sh.mu.Unlock()
	}
	return own == allOfShard
}

// inquire asks the owners of a cart for its erasure. An owner gets that without asking.
func (s *Service) queryErasure(id rules.ID) {
	if s.mode.clustered() && !s.shard(id).owns(id) {
		s.replicator.Mark(id, watermark{}.encode())
	}
}

// asks reports whether a watermark is such a question.
func (m watermark) isErasureQuery() bool { return !m.stored.nonEmpty() && !m.durable.nonEmpty() }

// tellErased answers a peer that has asked.
func (s *Service) replyIfErased(peer uint64, id rules.ID) {
	if r := s.replicatorCaps.offerer; r != nil && s.shard(id).isErased(id) {
		r.Offer(peer, id, tombstonePayload())
	}
}

// Erasure returns the payload that erases a cart, if this node of a region knows that it was. Else it returns nil, and
// asks the owners, so that a later call may know. It loads nothing.
func (s *Service) Erasure(id [16]byte) (payload []byte) {
	if s.shard(id).isErased(id) {
		return tombstonePayload()
	}
	s.queryErasure(id)
	return nil
}

// isErased reports whether the index says so of a cart.
func (sh *shard) isErased(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.versionLocked(id) == erasedVersion(id)
}

func erasedVersion(id rules.ID) uint64 { return store.VersionHash(id, &crdt.State{Erased: true}) }

func tombstonePayload() []byte {
	return crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})
}
