package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
)

// ListenError is returned by [Node.Start] if a port cannot be opened.
type ListenError struct {
	Port string // "gossip", "link" or "wan"
	Err  error
}

func (e *ListenError) Error() string {
	return fmt.Sprintf("gossip: cannot open the %s port: %v", e.Port, e.Err)
}

// Unwrap returns Err.
func (e *ListenError) Unwrap() error { return e.Err }

// Node is one process of a region. It connects a [replication.Core] to the network. It is safe for concurrent use.
type Node struct {
	o          Options
	core       *replication.Core
	members    *members
	wan        *wan // nil without cross-region replication
	links      *links
	requests   *requests
	dials      *dials
	jobs       *jobs
	rejections *rejections
	listener   net.Listener // the link port; nil before Start

	keysMu sync.Mutex // serializes SetKeys

	run      context.Context // canceled by Stop or Close
	cancel   context.CancelFunc
	running  sync.WaitGroup
	stopOnce sync.Once
	stopErr  error
}

// New returns a node with the given options. Nothing runs before [Node.Start], not even the background jobs of its
// Core.
func New(o Options) (*Node, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	n := &Node{o: o, rejections: newRejections(o.Logger)}
	id, err := newCredentials(o.Keys, o.Member.Start)
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	n.members, err = newMembers(o, n.rejections)
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	n.run, n.cancel = context.WithCancel(context.Background())
	if o.Database != nil {
		n.members.admission = newAdmission(n)
	}
	n.jobs = newJobs(n.run)
	n.core = replication.NewCore(replication.CoreOptions{
		Self:     o.Member,
		Carts:    o.Carts,
		Log:      o.Log,
		Replicas: o.Replicas,
		Tolerate: o.Tolerate,
		Now:      time.Now,
		Rand:     rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Spawn:    n.jobs.spawn,
		Wake:     func(peer uint64) { n.links.poke(peer) },
		Logger:   o.Logger,

		LocalStore:     o.LocalStore,
		ExpectsRegions: len(o.JoinWAN) > 0,
	})
	n.links = newLinks(id, n.core, n.find, n.rejections, o.Logger)
	n.requests = newRequests(n.links.credentials)
	n.dials = newDials(n.dial, o.Logger)
	if o.WANListen != "" {
		n.wan, err = newWAN(n)
		if err != nil {
			return nil, fmt.Errorf("gossip: %w", err)
		}
	}
	return n, nil
}

// Start opens the node's ports and returns once peers can reach it. The node joins the cluster in the background. ctx
// limits only the startup.
//
// Start must be called at most once. If it fails, there is no need to call [Node.Stop].
func (n *Node) Start(ctx context.Context) (err error) {
	defer func() {
		if err == nil {
			return
		}
		n.cancel()
		if n.listener != nil {
			_ = n.listener.Close() // never used
		}
		for _, pool := range n.pools() {
			_ = pool.stop() // the startup error matters more
		}
	}()
	n.listener, err = n.o.Network.Listen(ctx, n.o.LinkListen)
	if err != nil {
		return &ListenError{"link", err}
	}
	name := ""
	for _, pool := range n.pools() {
		linkAddr, err := advertise(ctx, n.listener.Addr(), pool.o.AdvertiseHost)
		if err != nil {
			return &ListenError{"link", err}
		}
		addr, err := pool.open(ctx)
		if err != nil {
			return &ListenError{pool.port(), err}
		}
		if name == "" { // a process has the same name in both pools
			name = addr.String() + "/" + formatStart(n.o.Member.Start)
		}
		if err := pool.setAddrs(linkAddr, addr, name); err != nil {
			return err
		}
		if pool.o.wanPool {
			if err := n.members.setWANAddr(addr); err != nil {
				return err
			}
		}
	}
	self, _ := n.members.all()
	n.core.SetSelf(self, len(n.o.Join) > 0)
	for _, pool := range n.pools() {
		if err := pool.start(); err != nil {
			return fmt.Errorf("gossip: %w", err)
		}
	}
	n.jobs.start()
	for _, pool := range n.pools() {
		n.running.Go(func() { pool.rejoinUntil(n.run) })
	}
	n.running.Go(func() { n.accept(n.run) })
	n.running.Go(func() { n.watchMembers(n.run) })
	n.running.Go(func() { n.tick(n.run) })
	if a := n.members.admission; a != nil {
		n.running.Go(a.run)
	}
	if n.wan != nil {
		n.running.Go(func() { n.wan.watchMembers(n.run) })
	}
	return nil
}

// pools returns the region's pool, followed by the WAN pool if there is one.
func (n *Node) pools() []*members {
	if n.wan == nil {
		return []*members{n.members}
	}
	return []*members{n.members, n.wan.pool}
}

// inPools calls do for each pool concurrently, and waits for all calls.
func (n *Node) inPools(do func(pool *members)) {
	var all sync.WaitGroup
	for _, pool := range n.pools() {
		all.Go(func() { do(pool) })
	}
	all.Wait()
}

// hello returns the hello frame that this process currently sends on new links.
func (n *Node) hello() hello {
	self, _ := n.members.all()
	self.Bridge = n.wan != nil && n.wan.isBridge()
	return hello{label: n.o.Label, Member: self}
}

// find returns the member record for a process that has sent a hello, using the WAN pool if the process is in a remote
// region. It returns errConflict if the hello contradicts a known member.
func (n *Node) find(other replication.Member) (replication.Member, error) {
	known, err := n.members.find(other)
	inWANPool := n.wan != nil && other.Region != n.o.Member.Region
	if err != nil || !inWANPool {
		return known, err
	}
	return n.wan.pool.find(other)
}

// accept serves the link port, which receives links, request connections and comparisons of databases.
func (n *Node) accept(ctx context.Context) {
	acceptAll(ctx, n.listener, func(conn net.Conn) {
		n.links.halfOpen.add(conn)
		n.running.Go(func() { n.links.serveAccepted(ctx, conn, n.hello(), n.serveOther) })
	})
}

// serveOther serves an authenticated connection that is not a link.
func (n *Node) serveOther(conn authConn) error {
	if conn.protocol == requestProtocol {
		return n.serveRequests(conn)
	}
	if a := n.members.admission; a != nil {
		_ = a.compare(conn) // the dialing side logs a failure and retries
	}
	return nil
}

// serveRequests passes a request connection to the request listener and blocks until the connection is closed. It
// rejects unknown peers.
func (n *Node) serveRequests(conn authConn) error {
	if _, known := n.peer(conn.peer); !known {
		return fmt.Errorf("%w: %s", errUnknownPeer, formatStart(conn.peer))
	}
	return n.requests.serve(conn)
}

// watchMembers propagates each membership change of the region to the core, the connections and the WAN pool, until ctx
// is done.
func (n *Node) watchMembers(ctx context.Context) {
	for {
		select {
		case <-n.members.changed:
		case <-ctx.Done():
			return
		}
		self, others := n.members.all()
		n.core.SetMembers(others)
		n.links.keysChanged()
		announced := n.members.announced()
		n.requests.dropNonMembers(announced)
		n.dials.setPeers(ctx, toDial(self, announced))
		if n.wan != nil {
			n.wan.pool.setExtraSeeds(wanAddrs(others))
			poke(n.wan.regionChanged)
		}
	}
}

// Intervals of the core's tick. Only the timeouts of requests to peers need the shorter one, and these require a link.
const (
	tickLinked = 25 * time.Millisecond
	tickAlone  = 50 * time.Millisecond
)

// tick advances the core's timers, closes the links that it reports as stale, and applies the states that peers have sent over
// their links, until ctx is done.
func (n *Node) tick(ctx context.Context) {
	pause := tickAlone
	for retry.Sleep(ctx, pause) {
		for _, peer := range n.core.Tick() {
			n.links.close(peer, errStale)
		}
		for _, m := range n.core.ChangedMembers() {
			n.members.setPeerState(m.Name, m.State)
		}

		pause = tickAlone
		switch {
		case n.links.count() > 0:
			pause = tickLinked
		case n.HasSilentSeed():
			n.core.NoteSilentSeed()
		}
	}
}

// Core returns the state machine that the node drives.
func (n *Node) Core() *replication.Core { return n.core }

// SetState announces the state of this process to the cluster. It returns once the change has been broadcast to another
// member, or after a second. Linked peers learn of it over their links, and the remaining members through gossip.
func (n *Node) SetState(state replication.MemberState) {
	n.core.SetState(state)
	n.inPools(func(pool *members) { pool.setState(state) })
}

// Stop announces that the node is leaving, closes its links, and waits until its goroutines have exited or ctx is done.
// Later calls return the result of the first.
func (n *Node) Stop(ctx context.Context) error {
	n.stopOnce.Do(func() {
		done := make(chan error, 1)
		go func() { done <- n.leave(ctx) }()
		select {
		case n.stopErr = <-done:
		case <-ctx.Done():
			n.stopErr = fmt.Errorf("gossip: stop: %w", ctx.Err())
		}
	})
	return n.stopErr
}

func (n *Node) leave(ctx context.Context) error {
	n.inPools(func(pool *members) {
		if err := pool.leave(ctx); err != nil {
			n.o.Logger.Warn("gossip: could not announce this node's departure; peers will detect it as a failure; no action is needed",
				"error", err)
		}
	})
	return n.close()
}

// Close is like [Node.Stop], but does not announce the departure, so peers see a crash. It waits until the node's
// goroutines have exited.
func (n *Node) Close() error {
	n.stopOnce.Do(func() { n.stopErr = n.close() })
	return n.stopErr
}

func (n *Node) close() error {
	n.cancel()
	var err error
	for _, pool := range n.pools() {
		err = errors.Join(err, pool.stop())
	}
	if n.listener != nil {
		err = errors.Join(err, n.listener.Close())
	}
	n.links.stop()
	n.requests.stop()
	n.running.Wait()
	n.dials.running.Wait()
	if n.wan != nil {
		n.wan.dials.running.Wait()
	}
	n.jobs.wait()
	return err
}

// Wire is like [replication.Core.Wire], but returns [replication.UnknownWire] while the node does not yet know its peers'
// versions. That is the case until it has joined its region and, if [Options.JoinWAN] is set, no longer
// [replication.Core.AwaitsRegions].
func (n *Node) Wire() uint64 {
	if n.members.state() == replication.Joining || n.core.AwaitsRegions() {
		return replication.UnknownWire
	}
	return n.core.Wire()
}

// Announce calls [replication.Core.Announce]. It may be called before [Node.Start].
func (n *Node) Announce(topic, value string) error { return n.core.Announce(topic, value) }

// Announcements is like [replication.Core.Announcements], but complete is always false while the node is joining.
func (n *Node) Announcements(topic string) (others []replication.Announcement, complete bool) {
	joined := n.members.state() != replication.Joining
	others, complete = n.core.Announcements(topic)
	return others, complete && joined
}
