package source

import (
	"bytes"
	"cmp"
	"log/slog"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Env is what all layers of the cart service share. Its fields do not change after [NewEnv].
type Env struct {
	Mode      Mode
	Store     *Store
	Peers     *Peers
	Rollbacks *Rollbacks
	Clock     *clock.Clock
	Scheduler sched.Scheduler
	Tasks     *sched.Group // every background goroutine runs here, so that closing the service joins it
	Log       *slog.Logger
}

// Options configure an [Env]. The options of package cart with the same names describe them.
type Options struct {
	Store      store.Store
	Shared     store.Shared
	FullIndex  bool
	Replicator Replicator
	Tolerate   int
	Now        func() time.Time
	Elapsed    func() time.Duration
	Scheduler  sched.Scheduler
	Logger     *slog.Logger
}

// NewEnv returns the Env for o, and fills in defaults.
func NewEnv(o Options) *Env {
	e := &Env{Mode: modeOf(o), Scheduler: o.Scheduler, Log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler))}
	if e.Scheduler == nil {
		e.Scheduler = sched.Runtime{}
	}
	var skew clock.SkewFunc
	if e.Mode.Clustered() {
		skew = o.Replicator.ClockSkew
	}
	e.Clock = clock.New(o.Now, o.Elapsed, skew)
	e.Tasks = sched.NewGroup(e.Scheduler)
	e.Store = newStore(e, o)
	e.Peers = newPeers(e, o)
	e.Rollbacks = &Rollbacks{env: e}
	return e
}

// Mode is the kind of deployment that a node is part of.
type Mode uint8

// The modes.
const (
	StandaloneLocal  Mode = iota // no peers, and a store of its own
	StandaloneShared             // no peers, but other nodes may write to the store
	ClusterShared                // peers that share one database
	ClusterLocal                 // peers that each have a store of their own
)

func modeOf(o Options) Mode {
	switch {
	case o.Replicator == nil && o.Shared != nil:
		return StandaloneShared
	case o.Replicator == nil:
		return StandaloneLocal
	case o.Shared != nil:
		return ClusterShared
	}
	return ClusterLocal
}

// Clustered reports whether there is a [Replicator].
func (m Mode) Clustered() bool { return m == ClusterShared || m == ClusterLocal }

// SharesStore reports whether other nodes write to the store.
func (m Mode) SharesStore() bool { return m == StandaloneShared || m == ClusterShared }

// DefersSaves reports whether changes are normally saved after they are acknowledged, because peers hold them meanwhile.
func (m Mode) DefersSaves() bool { return m == ClusterShared }

// CommitIsSafe reports whether a commit makes a change safe. In a cluster a local store does not count, because it can
// be lost together with its node.
func (m Mode) CommitIsSafe() bool { return m != ClusterLocal }

// WritesLog reports whether this node's commits are logged, which does not depend on the other nodes.
func (e *Env) WritesLog() bool { return e.Store.Log != nil }

// UsesLog reports whether this node finds missed changes through the store's change log. In a cluster, that can change at
// any time, because it requires that all nodes write the log.
func (e *Env) UsesLog() bool { return e.WritesLog() && e.Peers.UsesLog() }

// Coordinates reports whether this node does the work that is needed once per store.
func (e *Env) Coordinates() bool { return !e.Mode.SharesStore() || e.Peers.Coordinates() }

// HeardFromAll reports whether this node is in sync with every node and region that could have changes it lacks.
func (e *Env) HeardFromAll() bool {
	inSync := e.Peers.QuorumReachable() && e.Peers.Synced()
	return inSync && !e.Store.Emptied() && e.Peers.ReachesAll()
}

// Shards is the number of parts into which the first byte of their ids divides the carts in memory. Jobs work through one at
// a time.
const Shards = 256

// CompareIDs orders cart ids as the store does.
func CompareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

// ErasedVersion returns the [store.VersionHash] of a cart's tombstone.
func ErasedVersion(id rules.ID) uint64 { return store.VersionHash(id, &crdt.State{Erased: true}) }
