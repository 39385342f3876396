package replication

import (
	"context"
	"slices"
	"time"
)

// queryTimeout is how long a query may go unanswered on an uncongested link. It allows for a few slow reads of the remote
// store.
const queryTimeout = 8 * time.Second

// The remote region may drop a query or its answer without this one noticing. So a waiting query is followed by probes,
// which the recipient answers with a failure of that query. It answers in order, so the failure arrives first only if the
// real answer was lost. Sending the query again instead would add load to a store that is merely slow.
const (
	probeEvery = 500 * time.Millisecond
	probeFlag  = 1 << 63 // set in the request number of a probe
)

// query is a request to a remote region that is waiting for its answer.
type query struct {
	number     uint64
	to         *peer
	generation uint64 // of to
	sent       time.Time
	probeAt    time.Time // when the next probe is due
	lost       bool      // the request or the answer may have been dropped
	answer     func(response []byte, ok bool)
}

// QueryRegion passes a request to [LogCarts.Answer] on a node of a remote region. It calls answer exactly once, after
// QueryRegion has returned, with false if there is no response. After a failure, the next query goes to another node.
func (c *Core) QueryRegion(region string, request []byte, answer func(response []byte, ok bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.regionLocked(regionHash(region))
	canAsk := r != nil && r.reachable() && len(r.remotes) > 0
	if canAsk {
		canAsk = c.usesLogLocked()
	}
	if !canAsk {
		c.o.Spawn(0, func(context.Context) { answer(nil, false) })
		return
	}
	c.requests++
	p := r.remotes[r.failedQueries%len(r.remotes)]
	now := c.o.Now()
	q := &query{number: c.requests, to: p, generation: p.generation, sent: now, probeAt: now.Add(probeEvery), answer: answer}
	c.queries = append(c.queries, q)
	c.sendItemLocked(p, item{kind: kindQuery, n: c.requests, body: request})
}

// sendProbesLocked sends a probe for each waiting query that is due for one.
func (c *Core) sendProbesLocked(now time.Time) {
	for _, q := range c.queries {
		if !now.Before(q.probeAt) {
			q.probeAt = now.Add(probeEvery)
			c.sendItemLocked(q.to, item{kind: kindQuery, n: q.number | probeFlag})
		}
	}
}

// serveQuery answers a query or a probe from the remote process p. It runs in a job.
func (c *Core) serveQuery(ctx context.Context, p *peer, it *item) {
	reply := item{kind: kindAnswer, n: it.n &^ probeFlag}
	isProbe := it.n&probeFlag != 0
	if c.o.Log != nil && !isProbe {
		if response, err := c.o.Log.Answer(ctx, it.body); err == nil {
			reply.m, reply.body = 1, response
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sendItemLocked(p, reply)
}

// handleAnswerLocked ends the query that p has answered, unless it has ended already.
func (c *Core) handleAnswerLocked(p *peer, it *item) {
	if i := slices.IndexFunc(c.queries, func(q *query) bool { return q.number == it.n && q.to == p }); i >= 0 {
		c.endQueryLocked(c.queries[i], it)
		c.queries = slices.Delete(c.queries, i, i+1)
	}
}

// loseQueriesLocked makes the queries to r fail soon, so that their callers need not wait for queryTimeout.
func (c *Core) loseQueriesLocked(r *region) {
	for _, q := range c.queries {
		q.lost = q.lost || q.to.region == r
	}
}

// expireQueriesLocked fails the queries that have timed out, or whose recipient has become unreachable.
func (c *Core) expireQueriesLocked(now time.Time) {
	c.queries = slices.DeleteFunc(c.queries, func(q *query) bool {
		timeout := queryTimeout
		if q.lost {
			timeout = repairEvery
		}
		if q.to.generation == q.generation && q.to.waited(q.sent, now) < timeout {
			return false
		}
		c.endQueryLocked(q, &item{})
		return true
	})
}

// endQueryLocked passes the answer to the caller of q. The zero item stands for a failure.
func (c *Core) endQueryLocked(q *query, answer *item) {
	response, ok := answer.body, answer.m == 1
	if !ok {
		q.to.region.failedQueries++
	}
	c.o.Spawn(0, func(context.Context) { q.answer(response, ok) })
}
