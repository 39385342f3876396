package resident

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/internal/flush"
	"cartd/cart/internal/latency"
	"cartd/cart/internal/lease"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

// Observer learns of the carts that pass through a [Table]. It is called with locks held, so it must neither block nor call
// the Table. Package customer documents the methods.
type Observer interface {
	Observe(id rules.ID, state *crdt.State)
	Appeared(id rules.ID, state *crdt.State)
	Changed(id rules.ID)
	NoteKeyUsed()
}

// Options configure a [Table]. The options of package cart with the same names describe them.
type Options struct {
	Observer    Observer
	Lease       *lease.Keeper // nil unless this is a standalone node on a shared store
	Placed      bool
	Memory      int64
	DatabaseLag time.Duration
}

// Table holds the carts that a node has in memory. It is safe for concurrent use.
type Table struct {
	*source.Env
	observer  Observer
	lease     *lease.Keeper // may be nil
	committer *commit.Committer

	shards     [source.Shards]shard
	ticks      atomic.Int64 // the coarse clock by which carts age; see Tick
	ownership  ownership
	memory     memory
	retention  retention
	incomplete incomplete
	outbound   outboundCarts
	preloads   preloads
	rereading  sync.Mutex // held by rereadAll

	searchBudgets [source.Scopes]missBudget
	absences      absences
	catchUp       catchUpQueries
	looks         atomic.Int64 // calls of Look that are in progress

	queue       *flush.Queue[*Change]
	serials     atomic.Uint64 // the last Change.serial
	backlog     flush.Ages    // the dirty carts, if saves are deferred
	losses      flush.Losses
	peerLosses  atomic.Uint64 // calls of Lost
	peerSavedAt atomic.Int64  // when a watermark last reported further changes as saved, in elapsed nanoseconds

	unconfirmed unconfirmed // only Tick uses it
	counters    counters
}

// New returns an empty Table. It starts no goroutine: the caller runs [Table.Committer] and, in a cluster,
// [Table.RunFlusher], and calls [Table.Tick] and [Table.Tidy].
func New(env *source.Env, o Options) *Table {
	t := &Table{Env: env, observer: o.Observer, lease: o.Lease, queue: flush.NewQueue[*Change](env.Peers.Rank, env.Clock.Elapsed)}
	own := allOfShard
	if o.Placed && t.Mode.Clustered() {
		own = 0
	}
	for i := range t.shards {
		t.shards[i].init(t, own)
	}
	t.ownership.placed.Store(!o.Placed)
	t.memory.budget = cmp.Or(o.Memory, 1<<30)
	t.retention.init(o.DatabaseLag, t.memory.budget)
	t.committer = commit.New(commit.Options{
		Store:     t.Store.Store,
		Scheduler: t.Scheduler,
		Elapsed:   t.Clock.Elapsed,
		Size:      sizeOfChange,
		OnUrgent:  t.flushEarly,
		OnCommit:  t.counters.countCommit,
		Rank:      t.saveRank,
	})
	return t
}

// saveRank returns this node's position among the nodes that save a cart to its store.
func (t *Table) saveRank(id [16]byte) int {
	if !t.Mode.DefersSaves() {
		return 0
	}
	return t.Peers.Rank(id)
}

// Committer returns the committer that saves the Table's carts.
func (t *Table) Committer() *commit.Committer { return t.committer }

// Close frees the off-heap memory. The tasks and the committer must have stopped.
func (t *Table) Close() {
	for i := range t.shards {
		t.shards[i].close()
	}
}

// Ready returns nil if the node can currently acknowledge writes, and otherwise the reason that it cannot.
func (t *Table) Ready() error {
	switch err := t.committer.Err(); {
	case err != nil:
		return err
	case t.Peers.QuorumReachable(), t.Peers.RegionsReachable():
		return nil
	case !t.Mode.CommitIsSafe():
		return errNoQuorum
	}
	return t.committer.Unavailable()
}

var errNoQuorum = errors.New("cart: too few peers are reachable for a write quorum")

// counters are the cumulative figures behind [Stats].
type counters struct {
	duplicates  atomic.Int64 // payloads that contained nothing new
	hedges      atomic.Int64
	remoteHolds atomic.Int64 // requests to remote regions to hold a cart
	evictions   atomic.Int64
	lags        latency.Lags

	searchesFound, searchesMissed, searchesRefused atomic.Int64 // see Searches

	commits       atomic.Int64
	commitLatency latency.Histogram
	lastCommit    atomic.Int64 // when the latest successful commit ended, in elapsed nanoseconds
}

func (c *counters) countCommit(start, end int64) {
	c.commits.Add(1)
	c.lastCommit.Store(end)
	c.commitLatency.Observe(time.Duration(end - start))
}

// Stats is the Table's share of cart.Stats, which describes the fields.
type Stats struct {
	Resident, Memory, Evicted     int64
	Hedges, AskedAbroad, Repeated int64
	UnderReplicated, Incomplete   int
	MemoryFull                    bool
	FlushPause                    time.Duration
	Commits                       latency.Latencies
	Retained                      Retained
	Abroad                        map[string]latency.Lag
	Searches                      Searches
}

// Searches counts the searches for a cart in other regions.
type Searches struct {
	Found   int64
	Missed  int64 // no region provided the cart in time
	Refused int64 // not started, because too many others have recently missed
}

// Stats returns the current statistics.
func (t *Table) Stats() Stats {
	stats := Stats{
		Resident:    t.memory.residents.Load(),
		Memory:      t.memory.used.Load(),
		MemoryFull:  t.exhausted(),
		Evicted:     t.counters.evictions.Load(),
		Hedges:      t.counters.hedges.Load(),
		AskedAbroad: t.counters.remoteHolds.Load(),
		Repeated:    t.counters.duplicates.Load(),
		Incomplete:  t.incomplete.damaged(),
		Commits:     t.counters.commitLatency.Read(),
		Retained:    t.retention.read(),
		Abroad:      t.counters.lags.Read(t.Clock.Elapsed()),
		Searches:    Searches{t.counters.searchesFound.Load(), t.counters.searchesMissed.Load(), t.counters.searchesRefused.Load()},
	}
	if t.Mode.Clustered() {
		stats.FlushPause = t.queue.Pause()
		stats.UnderReplicated = t.underReplicated()
	}
	return stats
}
