package resident

import (
	"sync"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// A new customer's request looks for the same cart and erasure marker several times. While this region catches up, each lookup
// would cross the link, so they share one query and its answer. A cart or a marker that another region creates after that answer
// arrives like any other change.

// catchUpQueries holds the queries to the regions that are ahead. It is safe for concurrent use.
type catchUpQueries struct {
	absent absences // only ids that every such region has definitely not found

	mu      sync.Mutex // also guards the fields of each query
	pending map[rules.ID]*catchUpQuery
}

// catchUpQuery collects the replies for one id. It outlasts a lookup's wait, so that the next lookup can use a late reply.
type catchUpQuery struct {
	done              chan struct{}
	outstanding       int // negative if replies have arrived before their number is known
	replies, absences int
	states            []*crdt.State
	unsure            bool // a region may have the cart, but has not provided it
	late              bool // a lookup has stopped waiting
}

func (t *Table) isCatchingUp() bool { return t.Peers.Abroad() > 0 && len(t.Peers.RegionsBehind()) > 0 }

// askWhileCatchingUp is like [source.Peers.States] for [source.Holders].
func (t *Table) askWhileCatchingUp(id rules.ID) (states []*crdt.State, complete bool) {
	over, stop := t.Scheduler.After(quickSearchWait)
	defer stop()
	q := t.queryRegionsAhead(id)

	near := t.Peers.InRegion(id, lookup.Holders)
	complete = near.Silent == 0 && !near.Unavailable
	if q == nil {
		return near.States, complete
	}

	t.Scheduler.Wait(q.done, over, t.Tasks.Context().Done())
	t.catchUp.mu.Lock()
	defer t.catchUp.mu.Unlock()
	q.late = !sched.Closed(q.done)
	return append(near.States, q.states...), complete && !q.late && !q.unsure
}

// queryRegionsAhead starts or joins a query. It returns nil if the id is known to be absent.
func (t *Table) queryRegionsAhead(id rules.ID) *catchUpQuery {
	c := &t.catchUp
	q, isNew := c.join(id, t.ticks.Load())
	if !isNew {
		return q
	}

	asked := t.Peers.AskRegionsAhead(id, func(r lookup.Result) {
		copies := t.Peers.Decode(r)
		late := c.addReply(q, copies)
		if late && len(copies.States) > 0 && t.trim() { // on a slow link, a large cart would be late every time
			t.adopt(id, copies.States...)
		}
		c.addOutstanding(id, q, -1, t.ticks.Load())
	})
	c.addOutstanding(id, q, asked, t.ticks.Load())
	return q
}

func (c *catchUpQueries) join(id rules.ID, tick int64) (q *catchUpQuery, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q = c.pending[id]
	if q != nil || c.absent.has(id, tick) {
		return q, false
	}

	if c.pending == nil {
		c.pending = make(map[rules.ID]*catchUpQuery)
	}
	q = &catchUpQuery{done: make(chan struct{})}
	c.pending[id] = q
	return q, true
}

// addReply reports whether the reply is too late for some lookup.
func (c *catchUpQueries) addReply(q *catchUpQuery, reply source.Copies) (late bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.replies++
	if reply.Absent {
		q.absences++
	}
	q.states = append(q.states, reply.States...)
	q.unsure = q.unsure || reply.Unavailable || reply.Silent > 0
	return q.late
}

// addOutstanding changes the number of replies that q waits for, and ends q if none is left.
func (c *catchUpQueries) addOutstanding(id rules.ID, q *catchUpQuery, delta int, tick int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.outstanding += delta
	if q.outstanding != 0 {
		return
	}

	if q.replies > 0 && q.absences == q.replies {
		c.absent.add(id, tick)
	}
	delete(c.pending, id)
	close(q.done)
}
