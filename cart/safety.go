package cart

import (
	"bytes"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// This file is how a node knows of what it holds that enough others do. Who could tell may be gone when somebody
// asks, so it notes that as soon as it can, and what was safe once stays so.
//
// In a file of this node's own may also be what nobody else has: a write that was refused. A slot is sound when the file
// has nothing of that kind, but of carts that are in memory, which they do not leave before all of them is safe. A file is
// not sound when a process opens it, and becomes so when the node has been compared with enough others.

// trusted reports whether what the store has of a cart is safe, where the cart is not in memory.
func (s *Service) storeTrusted(id rules.ID) bool {
	if s.mode.commitIsSafe() {
		return true
	}
	sh := s.shard(id)
	if sh.isVerified(id) {
		return true
	}
	s.markVerified()
	return sh.isVerified(id)
}

func (sh *shard) isVerified(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.verified.has(id)
}

// vouch makes the slots sound that this node owns, if so many others as may fail have been found to have all that it has.
func (s *Service) markVerified() {
	// A node that comes in between is not in sync at first.
	if s.mode.commitIsSafe() || !s.replicator.Synced() || !s.quorumReachable() || !s.replicator.Synced() {
		return
	}
	s.ownership.verified.Store(true) // before a slot is gained that this does not see
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		sh.verified |= sh.own
		sh.mu.Unlock()
	}
}

// enough reports whether a write is safe that these nodes hold, besides this one, which is its author or not. Where too
// few nodes are left to hold it, others count that held it when they died: they are those that were allowed to fail. But
// nothing is acknowledged for that.
func (s *Service) enoughAcks(holders []uint64, author bool) bool {
	if len(holders) < s.tolerate {
		return false
	}
	if s.tolerate == 1 {
		return true // the one has just acknowledged it
	}
	alive := 0
	for _, h := range holders {
		if s.replicator.Alive(h) {
			alive++
		}
	}
	return alive >= s.tolerate || !author && !s.quorumReachable()
}

// unsure is what the last tick of the janitor found that is not known to be safe.
type unconfirmed struct {
	peers int
	carts []rules.ID // with fragments, by id
}

// reassure finds out whether what other nodes made is safe, where they have not told that it is: they may be gone. It
// sends the other holders the whole cart, whose acknowledgement is one of all changes. When no node came or went it lets a
// tick pass for the word of the author, and leaves carts in memory to the flusher. The janitor calls it.
func (j *janitor) reconfirm() {
	s := j.service
	if !s.mode.clustered() {
		return
	}
	was := j.unconfirmed
	j.unconfirmed = unconfirmed{s.replicator.Peers(), j.unconfirmedFragments()}
	carts := slices.Clone(j.unconfirmed.carts)
	if j.unconfirmed.peers != was.peers {
		s.flusher.resendUnconfirmed()
	} else {
		carts = slices.DeleteFunc(carts, func(id rules.ID) bool {
			_, found := slices.BinarySearchFunc(was.carts, id, compareIDs)
			return !found
		})
	}
	if len(carts) > 0 {
		s.tasks.Go(func() { j.loadUnconfirmed(carts) })
	}
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// unsureFragments returns the carts that are not in memory, and of which fragments are not known to be safe.
func (j *janitor) unconfirmedFragments() (ids []rules.ID) {
	s := j.service
	if s.tolerate == 1 {
		return nil // who sent them has them, too
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if !sh.isResidentLocked(id) && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.safe && !g.saved }) {
				ids = append(ids, id)
			}
		}
		sh.mu.Unlock()
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// admitUnsure makes carts resident: the others are asked then whether they have them, too.
func (j *janitor) loadUnconfirmed(ids []rules.ID) {
	s := j.service
	for i, id := range ids {
		if i%refreshBatch == refreshBatch-1 && !s.tasks.Sleep(refreshPause) {
			return
		}
		s.tasks.Go(func() {
			if r, err := s.loader.acquire(s.tasks.Context(), id, false); err == nil { // else nobody can be shown it either
				r.mu.Unlock()
			}
		})
	}
}

// resendUnsure sends the peers the carts with changes that other nodes made and that are not known to be safe.
func (f *flusher) resendUnconfirmed() {
	f.mu.Lock()
	changes := slices.Concat(f.beforeHedge, f.beforeSpread, f.beforeGiveUp, f.extended, f.abandoned)
	f.mu.Unlock()
	sent := make(map[*resident]bool)
	for _, h := range changes {
		r := h.c.resident
		if h.c.author || sent[r] {
			continue
		}
		sent[r] = true
		r.mu.Lock()
		if r.phase != evicted && len(r.pending) > 0 {
			r.resendLocked()
		}
		r.mu.Unlock()
	}
}

// sentBy counts who sent a whole state as a holder of all that is in it. Of what another delta builds on that says nothing:
// it may have been passed on. r.mu is locked.
func (r *resident) creditSenderLocked(peer uint64, d *crdt.Delta) {
	if peer == 0 || len(r.pending) == 0 || len(d.Base) > 0 || !r.service.replicator.Alive(peer) {
		return
	}
	has := extentOf(&d.State)
	for _, c := range r.pending {
		if has.includes(c.events) {
			r.addHolderLocked(c, peer)
		}
	}
	r.advanceLocked()
}

// reachable reports whether enough nodes are there to hold a write.
func (s *Service) quorumReachable() bool {
	return s.mode.clustered() && s.replicator.Peers() >= s.tolerate
}

// saves reports whether the store makes writes safe, and has done so just now.
func (s *Service) databaseCommitting() bool {
	return s.mode.sharesStore() && s.committer.Unavailable() == nil && s.clock.Elapsed()-s.counters.lastCommit.Load() < int64(giveUpAfter)
}
