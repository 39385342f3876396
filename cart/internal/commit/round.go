package commit

import (
	"maps"
	"slices"
	"time"
)

// A round is committed in parts, each together with the urgent items that have arrived meanwhile.
const (
	// largePart fills one statement of a shared store, so a larger commit would be no cheaper.
	largePart = 512

	// smallPart applies within urgentFor of an urgent item, since more are then likely to follow. It applies only until the
	// round is smallPartsFor old, or slow commits would make the round late.
	smallPart     = 32
	urgentFor     = time.Second
	smallPartsFor = 50 * time.Millisecond
)

// backlogAge is the wait from which a round counts as a backlog. The other owners of its carts may then have queued them too.
const backlogAge = 5 * time.Second

// rounds holds the deferred items, for which no request waits. The committer's lock guards it.
type rounds struct {
	waiting map[Item]struct{} // the items of current and next that were neither dequeued nor promoted

	current      []Item // the rest of the round in progress
	currentSince int64  // when its oldest item was deferred
	inProgress   bool   // stays set while the last part is being committed

	next      []Item
	nextSince int64
	nextDue   bool // see StartRound
}

// Defer adds an item to the next round. The item must not already be queued or quarantined.
func (c *Committer) Defer(item Item) {
	c.mu.Lock()
	defer c.mu.Unlock()

	r := &c.rounds
	if len(r.next) == 0 {
		r.nextSince = c.o.Elapsed()
	}
	r.next = append(r.next, item)
	r.waiting[item] = struct{}{}
}

// StartRound commits the deferred items, after any round that is in progress.
func (c *Committer) StartRound() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.rounds.next) > 0 {
		c.rounds.nextDue = true
		c.wakeLocked()
	}
}

// Promote moves a deferred item to the next batch. It does nothing for any other item.
func (c *Committer) Promote(item Item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rounds.remove(item) {
		c.enqueueLocked(item)
	}
}

// RoundAge returns how long ago the oldest unfinished round began, or 0 if there is none.
func (c *Committer) RoundAge(now int64) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()

	r := &c.rounds
	if !r.inProgress && len(r.next) == 0 {
		return 0
	}
	return time.Duration(now - r.backlog().Since)
}

// backlog summarizes the waiting items.
func (r *rounds) backlog() Backlog {
	if r.inProgress {
		return Backlog{len(r.waiting), r.currentSince}
	}
	return Backlog{len(r.waiting), r.nextSince}
}

// remove reports whether the item was waiting.
func (r *rounds) remove(item Item) bool {
	_, waits := r.waiting[item]
	delete(r.waiting, item)
	return waits
}

// advanceRoundLocked begins the next round if it is due and the current one has ended. It may release the lock meanwhile.
func (c *Committer) advanceRoundLocked() {
	r := &c.rounds
	if len(r.current) > 0 {
		return
	}
	r.inProgress = r.hasNext(c.closing)
	if !r.inProgress {
		return
	}

	round := r.next
	r.current, r.currentSince = round, r.nextSince
	r.next, r.nextDue = nil, false

	if c.o.Elapsed()-r.currentSince >= int64(backlogAge) {
		c.mu.Unlock()
		c.sortByRank(round) // only Run uses the current round's items
		c.mu.Lock()
	}
}

// hasNext reports whether a further round may begin.
func (r *rounds) hasNext(closing bool) bool {
	if len(r.next) == 0 {
		return false
	}
	return r.nextDue || closing
}

// sortByRank makes each owner begin a backlog with other carts, and later skip those that its peers have saved. In the order of
// the queue, all would compete for the same rows.
func (c *Committer) sortByRank(round []Item) {
	byRank := make(map[int][]Item)
	for _, item := range round {
		rank := c.o.Rank(item.CartID())
		byRank[rank] = append(byRank[rank], item)
	}

	sorted := round[:0]
	for _, rank := range slices.Sorted(maps.Keys(byRank)) {
		sorted = append(sorted, byRank[rank]...)
	}
}

// dequeuePartLocked appends the next part of the current round to batch.
func (c *Committer) dequeuePartLocked(batch []Item) []Item {
	r := &c.rounds
	if len(r.current) == 0 {
		return batch
	}

	now := c.o.Elapsed()
	size := largePart
	if now < c.urgentUntil && now-r.currentSince < int64(smallPartsFor) {
		size = smallPart
	}

	for end := len(batch) + size; len(batch) < end && len(r.current) > 0; {
		item := r.current[0]
		r.current[0] = nil
		r.current = r.current[1:]
		if r.remove(item) {
			batch = append(batch, item)
		}
	}
	return batch
}
