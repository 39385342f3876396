package resident

import (
	"maps"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// notifier wakes the followers of a cart, which then read it themselves. A slow follower thus skips intermediate
// states, and a waiting one does not keep the cart in memory. The shard's lock guards it.
type notifier struct {
	followers int
	polled    uint64        // the stored version at the last poll; see NotePolled
	next      chan struct{} // closed at the next change; nil if no follower is waiting
}

// notifyLocked wakes the waiting followers. n may be nil. The caller must hold the shard's lock.
func (n *notifier) notifyLocked() {
	if n != nil && n.next != nil {
		close(n.next)
		n.next = nil
	}
}

// notify wakes the followers of a cart, because it may have a newer state.
func (sh *shard) notify(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.followed[id].notifyLocked()
}

// Watch is a subscription to the changes of a cart. It does not keep the cart in memory, and is not safe for concurrent use.
type Watch struct {
	shard    *shard
	id       rules.ID
	notifier *notifier
	changed  <-chan struct{}
	owned    bool
}

// Watch subscribes to the changes of a cart, which need not exist yet. The caller must close the result.
func (t *Table) Watch(id rules.ID) *Watch {
	sh := t.shard(id)
	sh.mu.Lock()
	n := sh.followed[id]
	if n == nil {
		n = new(notifier)
		sh.followed[id] = n
	}
	n.followers++
	sh.mu.Unlock()
	w := &Watch{shard: sh, id: id, notifier: n}
	w.Renew()
	return w
}

// Changed returns a channel that is closed once the cart may have changed since the Watch was created or renewed.
func (w *Watch) Changed() <-chan struct{} { return w.changed }

// Owned reports whether this node owned the cart when the Watch was created or renewed. Only an owner receives all changes.
func (w *Watch) Owned() bool { return w.owned }

// Renew starts waiting for the cart's next change.
func (w *Watch) Renew() {
	w.shard.mu.Lock()
	defer w.shard.mu.Unlock()
	if w.notifier.next == nil {
		w.notifier.next = make(chan struct{})
	}
	w.changed = w.notifier.next
	w.owned = w.shard.own.has(w.id)
}

// Close ends the subscription.
func (w *Watch) Close() {
	w.shard.mu.Lock()
	defer w.shard.mu.Unlock()
	w.notifier.followers--
	if w.notifier.followers == 0 {
		delete(w.shard.followed, w.id)
	}
}

// Watched returns the ids of the carts that have a [Watch].
func (t *Table) Watched() (ids []rules.ID) {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		ids = slices.AppendSeq(ids, maps.Keys(sh.followed))
		sh.mu.Unlock()
	}
	return ids
}

// NotePolled wakes the followers of a cart if they have not been notified of its stored version yet.
func (t *Table) NotePolled(v store.StoredVersion) {
	if sh := t.shard(v.ID); sh.notePolled(v) && !sh.shows(v) {
		sh.notify(v.ID)
	}
}

// notePolled records the stored version of a followed cart, and reports whether it differs from the last one.
func (sh *shard) notePolled(v store.StoredVersion) (changed bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	n := sh.followed[v.ID]
	if n == nil || n.polled == v.Version {
		return false
	}
	n.polled = v.Version
	return true
}

// shows reports whether a cart is resident with the given version, so that its followers have been notified of it.
func (sh *shard) shows(v store.StoredVersion) bool {
	r := sh.peek(v.ID)
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.durable != nil && store.VersionHash(r.id, r.durable) == v.Version
}

// WatchMerged records that a cart is merged, and expires at the given time. A delta that arrives while the cart is not in
// memory does not reveal this, but must still reach [Observer.Changed]. It takes no cart's lock.
func (t *Table) WatchMerged(id rules.ID, expires crdt.Timestamp) {
	if !t.Mode.Clustered() {
		return
	}
	sh := t.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.merged == nil {
		sh.merged = make(map[rules.ID]crdt.Timestamp)
	}
	sh.merged[id] = expires
}

// ForgetMerged stops watching the merged carts that have been purged.
func (t *Table) ForgetMerged(expiredBefore crdt.Timestamp) {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		maps.DeleteFunc(sh.merged, func(_ rules.ID, expires crdt.Timestamp) bool { return expires < expiredBefore })
		sh.mu.Unlock()
	}
}
