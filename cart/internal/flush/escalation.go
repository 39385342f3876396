package flush

import (
	"slices"
	"time"
)

// The escalation steps for a change that does not become safe, measured from its creation.
const (
	// HedgeAfter is when a write that peers have not acknowledged is also committed to the database.
	HedgeAfter = 20 * time.Millisecond
	// SpreadAfter is when non-owners get the whole cart, in place of owners that hang. It is long enough for merely
	// busy owners to respond; otherwise load would cause more load.
	SpreadAfter = 250 * time.Millisecond
	// GiveUpAfter is when a write fails that neither peers nor the database have acknowledged. While a write quorum is
	// linked, the limit is GiveUpOnPeers instead: packet loss can stall the links and the database connection together
	// for longer than GiveUpAfter (make chaos NEMESIS=loss).
	GiveUpAfter   = 450 * time.Millisecond
	GiveUpOnPeers = 2 * time.Second
	// ResendAfter is the interval at which a cart with an abandoned change is resent to the peers. An acknowledgement,
	// or the peer that sent it, may have been lost.
	ResendAfter = 5 * time.Second
)

// watched is a pending change in one of the escalation lists.
type watched[C any] struct {
	created int64
	at      int64 // when it was created, or last abandoned or resent
	change  C
}

// Watch starts the escalation of a new change. Unless it becomes durable first, a local change is hedged,
// then spread to non-owners, and then abandoned. Any change that stays pending is resent periodically.
func (q *Queue[C]) Watch(change C) {
	q.mu.Lock()
	defer q.mu.Unlock()

	now := q.elapsed() // read under the lock, to keep the list sorted
	q.beforeHedge = append(q.beforeHedge, watched[C]{now, now, change})
	q.watchedAt = now
	q.wakeByLocked(now + int64(HedgeAfter))
}

// Steps perform the escalation of a change. Each reports whether the change is still pending, and must stay watched.
type Steps[C any] struct {
	Check                 func(C) (pending bool) // changes nothing
	Hedge, Spread, Resend func(C) (pending bool)
	// GiveUp returns again if the change is not abandoned yet, and the step must be repeated at the next tick.
	GiveUp func(change C, createdAt, now int64) (pending, again bool)
}

// Escalate performs the next step for each watched change whose time has come.
func (q *Queue[C]) Escalate(now int64, steps Steps[C]) {
	q.mu.Lock()
	toHedge := takeUntil(&q.beforeHedge, now-int64(HedgeAfter))
	young := q.beforeHedge // Watch only appends, so this stays a prefix of the list
	toSpread := takeUntil(&q.beforeSpread, now-int64(SpreadAfter))
	toGiveUp := append(q.extended, takeUntil(&q.beforeGiveUp, now-int64(GiveUpAfter))...)
	q.extended = nil
	toResend := takeUntil(&q.abandoned, now-int64(ResendAfter))
	q.mu.Unlock()

	var beforeSpread, beforeGiveUp, extended, abandoned []watched[C]
	for _, w := range toHedge {
		if steps.Hedge(w.change) {
			beforeSpread = append(beforeSpread, w)
		}
	}
	for _, w := range toSpread {
		if steps.Spread(w.change) {
			beforeGiveUp = append(beforeGiveUp, w)
		}
	}
	for _, w := range toGiveUp {
		switch pending, again := steps.GiveUp(w.change, w.at, now); {
		case again:
			extended = append(extended, w)
		case pending:
			abandoned = append(abandoned, watched[C]{w.created, now, w.change})
		}
	}
	for _, w := range toResend {
		if steps.Resend(w.change) {
			abandoned = append(abandoned, watched[C]{w.created, now, w.change})
		}
	}

	// Most changes are durable long before their hedge. Dropping them now saves a wake-up for each.
	settled := 0
	for settled < len(young) && !steps.Check(young[settled].change) {
		settled++
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	takeFirst(&q.beforeHedge, settled)
	q.beforeSpread = append(q.beforeSpread, beforeSpread...)
	q.beforeGiveUp = append(q.beforeGiveUp, beforeGiveUp...)
	q.extended = append(q.extended, extended...)
	q.abandoned = append(q.abandoned, abandoned...)
}

// nextStepLocked returns when the next step of a watched change is due, or never.
func (q *Queue[C]) nextStepLocked() int64 {
	return min(
		firstStep(q.beforeHedge, HedgeAfter),
		firstStep(q.beforeSpread, SpreadAfter),
		firstStep(q.beforeGiveUp, GiveUpAfter),
		firstStep(q.extended, GiveUpAfter),
		firstStep(q.abandoned, ResendAfter),
	)
}

func firstStep[C any](list []watched[C], after time.Duration) int64 {
	if len(list) == 0 {
		return never
	}
	return list[0].at + int64(after)
}

// takeUntil removes and returns the leading entries of *from whose time is not after upTo.
func takeUntil[C any](from *[]watched[C], upTo int64) []watched[C] {
	n := 0
	for n < len(*from) && (*from)[n].at <= upTo {
		n++
	}
	return takeFirst(from, n)
}

// takeFirst removes and returns the first n entries of *from.
func takeFirst[C any](from *[]watched[C], n int) []watched[C] {
	if n == 0 {
		return nil
	}
	taken := (*from)[:n:n]
	*from = (*from)[n:]
	if len(*from) == 0 {
		*from = nil
	}
	return taken
}

// Watched returns all watched changes.
func (q *Queue[C]) Watched() []C {
	q.mu.Lock()
	defer q.mu.Unlock()
	return changesIn(q.beforeHedge, q.beforeSpread, q.beforeGiveUp, q.extended, q.abandoned)
}

// Overdue returns the watched changes that were still pending when GiveUpAfter had passed. The old ones are older than
// GiveUpOnPeers, which a merely busy peer does not explain.
func (q *Queue[C]) Overdue() (old, recent []C) {
	q.mu.Lock()
	defer q.mu.Unlock()
	cutoff := q.elapsed() - int64(GiveUpOnPeers)
	for _, w := range slices.Concat(q.extended, q.abandoned) {
		if w.created <= cutoff {
			old = append(old, w.change)
		} else {
			recent = append(recent, w.change)
		}
	}
	return old, recent
}

func changesIn[C any](lists ...[]watched[C]) (changes []C) {
	for _, w := range slices.Concat(lists...) {
		changes = append(changes, w.change)
	}
	return changes
}
