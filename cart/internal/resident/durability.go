package resident

import (
	"slices"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

// storeTrusted reports whether the stored state of a cart that is not in memory is known to be safe.
//
// In a cluster, a local store may contain a failed write that no other node has. A slot is therefore unverified at
// startup, and is verified once anti-entropy has shown that enough peers have everything in it, or if its first scan
// finds it empty. It then stays verified, even if those peers die, because carts with pending changes never leave
// memory.
func (t *Table) storeTrusted(id rules.ID) bool {
	if t.Mode.CommitIsSafe() {
		return true
	}
	sh := t.shard(id)
	if sh.isVerified(id) {
		return true
	}
	t.markVerified()
	return sh.isVerified(id)
}

func (sh *shard) isVerified(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.verified.has(id)
}

// markVerified marks all owned slots as verified if this node is in sync with a write quorum.
func (t *Table) markVerified() {
	if t.Mode.CommitIsSafe() {
		return
	}
	// Synced is checked twice, because a peer that links between the first two checks is not in sync yet.
	inSync := t.Peers.Synced() && t.Peers.QuorumReachable() && t.Peers.Synced()
	if !inSync {
		return
	}
	t.ownership.verified.Store(true) // first, so that a slot gained during the loop resets it
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		sh.verified |= sh.own
		sh.mu.Unlock()
	}
}

// enoughAcks reports whether the given peers, together with this node, form a write quorum for a change. Holders must
// be alive. If too few peers remain, a non-author also counts dead holders, as the failures that were to be tolerated.
// The author never does, so no client is acknowledged on that basis.
func (t *Table) enoughAcks(holders []uint64, author bool) bool {
	if len(holders) < t.Peers.Tolerate {
		return false
	}
	if t.Peers.Tolerate == 1 {
		return true // the one holder has just acknowledged it, so it is alive
	}
	alive := 0
	for _, h := range holders {
		if t.Peers.Alive(h) {
			alive++
		}
	}
	if alive >= t.Peers.Tolerate {
		return true
	}
	return !author && !t.Peers.QuorumReachable()
}

// unconfirmed is the record, from the last tick, of the peer count and the carts with fragments that are not
// known to be safe.
type unconfirmed struct {
	peers int
	carts []rules.ID // sorted
}

// reconfirm establishes the durability of peers' changes whose author has not confirmed it and may have died. It loads
// their carts, which sends the whole state to the other holders; an acknowledgement then covers all changes. If the
// number of peers is unchanged, it first gives the author one tick, and leaves resident carts to the flusher.
func (t *Table) reconfirm() {
	if !t.Mode.Clustered() {
		return
	}
	was := t.unconfirmed
	t.unconfirmed = unconfirmed{t.Peers.Peers(), t.unconfirmedFragments()}
	carts := slices.Clone(t.unconfirmed.carts)
	if t.unconfirmed.peers != was.peers {
		t.resendUnconfirmed()
	} else {
		carts = slices.DeleteFunc(carts, func(id rules.ID) bool {
			_, found := slices.BinarySearchFunc(was.carts, id, source.CompareIDs)
			return !found
		})
	}
	if len(carts) > 0 {
		t.Tasks.Go(func() { t.loadUnconfirmed(carts) })
	}
}

// unconfirmedFragments returns the sorted ids of the carts that are not resident and have fragments that are neither
// safe nor saved.
func (t *Table) unconfirmedFragments() (ids []rules.ID) {
	if t.Peers.Tolerate == 1 {
		return nil // the sender and this node are a quorum
	}
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		for id, f := range sh.fragments {
			if !sh.isResidentLocked(id) && slices.ContainsFunc(f.deltas, func(g fragment) bool { return !g.safe && !g.saved }) {
				ids = append(ids, id)
			}
		}
		sh.mu.Unlock()
	}
	slices.SortFunc(ids, source.CompareIDs)
	return ids
}

// loadUnconfirmed loads carts in batches. Joining their unconfirmed fragments makes this node ask the peers to
// acknowledge them. A fragment's base may have to come from the peers, since anti-entropy brings a non-owner nothing.
func (t *Table) loadUnconfirmed(ids []rules.ID) {
	for i, id := range ids {
		if i%source.RefreshBatch == source.RefreshBatch-1 && !t.Tasks.Sleep(source.RefreshPause) {
			return
		}
		t.Tasks.Go(func() {
			r, err := t.Acquire(t.Tasks.Context(), id, source.StoreAndPeers)
			if err == nil { // if the load fails, no reader can see the cart either
				r.mu.Unlock()
			}
		})
	}
}

// resendUnconfirmed resends every resident cart that has a pending change from another node.
func (t *Table) resendUnconfirmed() {
	sent := make(map[*Cart]bool)
	for _, c := range t.queue.Watched() {
		r := c.resident
		if c.author || sent[r] {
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

// creditSenderLocked counts the sender of a whole state as a holder of all pending changes in it. A delta with a base
// proves nothing about that base, because the sender may only have relayed it.
func (r *Cart) creditSenderLocked(peer uint64, d *crdt.Delta) {
	wholeFromPeer := peer != 0 && len(d.Base) == 0
	if !wholeFromPeer || len(r.pending) == 0 || !r.table.Peers.Alive(peer) {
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

// databaseCommitting reports whether the store is shared and has committed recently, so that a hedge is likely to succeed.
func (t *Table) databaseCommitting() bool {
	return t.committedRecently(t.Clock.Elapsed()) && t.committer.Unavailable() == nil
}

// committedRecently is like databaseCommitting at the elapsed time now, but disregards a failure since the last commit.
//
// The store has flush.GiveUpAfter for a commit. The wait for the next round comes on top, since the store is not asked then. After
// a longer silence, nothing is known about it.
func (t *Table) committedRecently(now int64) bool {
	sinceLast := time.Duration(now - t.counters.lastCommit.Load())
	if !t.Mode.SharesStore() || sinceLast >= t.queue.Pause()+flush.GiveUpAfter {
		return false
	}
	return t.committer.CommitAge(now) < flush.GiveUpAfter
}

// escalationSteps are what the flusher does with a watched change while it stays pending.
var escalationSteps = flush.Steps[*Change]{
	Check:  (*Change).pending,
	Hedge:  (*Change).hedge,
	Spread: (*Change).spreadToNonOwners,
	GiveUp: (*Change).giveUp,
	Resend: (*Change).resendIfPending,
}

// pending reports whether c is not durable yet.
func (c *Change) pending() bool {
	c.resident.mu.Lock()
	defer c.resident.mu.Unlock()
	return !c.durable
}

// hedge commits a local change to the shared database, and asks remote regions to hold it if the database is not
// committing. If the change is safe but an earlier one is not, it also resends the whole cart. It reports whether the
// change is still pending.
func (c *Change) hedge() bool {
	r := c.resident
	t := r.table
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if !c.author {
		return true
	}
	if t.Mode.SharesStore() {
		t.counters.hedges.Add(1)
		t.saveLocked(r, tentative)
	}
	if !c.safe && !t.databaseCommitting() {
		c.askRegionsLocked()
	}
	if c.safe && t.Peers.QuorumReachable() {
		r.resendLocked()
	}
	return true
}

// spreadToNonOwners asks non-owners to hold a local change that neither the owners nor the database have acknowledged.
// They get the whole cart, because they could not later establish that a mere fragment is safe. It reports whether the
// change is still pending.
func (c *Change) spreadToNonOwners() bool {
	r := c.resident
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	c.spreadLocked()
	return true
}

// spreadLocked does the work of spreadToNonOwners, once for each change.
func (c *Change) spreadLocked() {
	r := c.resident
	lacksHolders := c.author && !c.safe && !c.spread
	if !lacksHolders || r.table.databaseCommitting() {
		return
	}

	payload, held := r.wholeLocked()
	for _, other := range r.pending {
		other.spread = true
	}
	r.table.Peers.Spread(r.id, payload, held)
}

// giveUp fails the request that waits for c, and reports whether c is still pending. For a local change it first asks
// non-owners and remote regions, unless the database is committing. It returns again, without failing the request, if that
// change may yet become safe: while the database is committing, or until flush.GiveUpOnPeers if a write quorum is linked or
// remote regions were asked.
func (c *Change) giveUp(createdAt, now int64) (pending, again bool) {
	r := c.resident
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false, false
	}
	if c.author {
		if !r.rejected && r.table.committedRecently(now) {
			return true, true
		}
		c.spreadLocked() // the database may still have seemed healthy at flush.SpreadAfter
		c.askRegionsLocked()
		othersMayHold := r.table.Peers.QuorumReachable() || c.asked
		if othersMayHold && now-createdAt < int64(flush.GiveUpOnPeers) {
			return true, true
		}
	}
	c.abandonLocked()
	return true, false
}

// resendIfPending reports whether c is still pending. If c is the cart's oldest pending change, it also resends the
// whole cart to its owners. For failed local writes it tries the non-owners too. For those and for a concealed state, it asks
// the remote regions if necessary.
func (c *Change) resendIfPending() bool {
	r := c.resident
	t := r.table
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.durable {
		return false
	}
	if r.pending[0] != c {
		return true
	}

	failed := r.failedWritesLocked()
	needsHolder := failed > 0 && !t.databaseCommitting()
	if t.Peers.QuorumReachable() || !c.author {
		if queued := t.Peers.Resend(r.id, needsHolder); !queued {
			r.resendLocked()
		}
	}

	// On a slow link, these copies delay the writes to other carts. If possible, leave it to the cart's next write to ask.
	const essential = false
	rejectsWrites := failed >= t.memory.maxFailedWrites(essential) || t.memory.used.Load() > t.memory.budget
	urgent := rejectsWrites || c.retried || !t.Peers.QuorumReachable()
	c.retried = false
	writesNeedRegions := needsHolder && urgent
	if writesNeedRegions || c.needsRegionsToRevealLocked() {
		c.asked = false // the request or its receipt may have been lost
		c.askRegionsLocked()
	}
	return true
}

// resendLocked sends the whole cart to the peers. One acknowledgement then covers all pending changes.
func (r *Cart) resendLocked() {
	payload, held := r.wholeLocked()
	r.table.Peers.Replicate(r.id, payload, held)
}
