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

// ListenError says that a port cannot be opened.
type ListenError struct {
	Port string // gossip, link or wan
	Err  error
}

func (e *ListenError) Error() string {
	return fmt.Sprintf("gossip: cannot open the %s port: %v", e.Port, e.Err)
}

// Unwrap returns Err.
func (e *ListenError) Unwrap() error { return e.Err }

// Node is a process of the region: its Core, with the network around it. It is safe for concurrent use.
type Node struct {
	o          Options
	core       *replication.Core
	members    *members
	wan        *wan // nil where the region keeps to itself
	links      *links
	requests   *requests
	dials      *dials
	jobs       *jobs
	rejections *rejections
	listener   net.Listener // of links and requests; nil before Start

	keysMu sync.Mutex // held while they are replaced

	run      context.Context // ends with Stop
	cancel   context.CancelFunc
	running  sync.WaitGroup
	stopOnce sync.Once
	stopErr  error
}

// New returns a node that does nothing yet, not even the jobs of its Core.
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
	if n.members, err = newMembers(o, n.rejections); err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	n.run, n.cancel = context.WithCancel(context.Background())
	n.jobs = newJobs(n.run)
	n.core = replication.NewCore(replication.CoreOptions{
		Self:     o.Member,
		Carts:    o.Carts,
		Replicas: o.Replicas,
		Tolerate: o.Tolerate,
		Now:      time.Now,
		Rand:     rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		Spawn:    n.jobs.spawn,
		Wake:     func(peer uint64) { n.links.poke(peer) },
		Logger:   o.Logger,

		ExpectsRegions: len(o.JoinWAN) > 0,
	})
	n.links = newLinks(id, n.core, n.find, n.rejections, o.Logger)
	n.requests = newRequests(n.links.credentials)
	n.dials = newDials(n.dial, o.Logger)
	if o.WANListen != "" {
		if n.wan, err = newWAN(n); err != nil {
			return nil, fmt.Errorf("gossip: %w", err)
		}
	}
	return n, nil
}

// Start opens the ports. It returns when others can reach this process; whom it can reach, it meets in
// the background. The context is that of the start. It is called once; a node that did not start needs
// no Stop.
func (n *Node) Start(ctx context.Context) (err error) {
	defer func() {
		if err == nil {
			return
		}
		n.cancel()
		if n.listener != nil {
			_ = n.listener.Close() // it has done nothing yet
		}
		for _, pool := range n.pools() {
			_ = pool.stop() // nor have they
		}
	}()
	if n.listener, err = n.o.Network.Listen(ctx, n.o.LinkListen); err != nil {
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
		if name == "" { // it has one name in all pools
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
	if n.wan != nil {
		n.running.Go(func() { n.wan.watchMembers(n.run) })
	}
	return nil
}

// pools returns the pools that this process is in, that of the region first.
func (n *Node) pools() []*members {
	if n.wan == nil {
		return []*members{n.members}
	}
	return []*members{n.members, n.wan.pool}
}

// inPools does something in all pools at the same time.
func (n *Node) inPools(do func(pool *members)) {
	var all sync.WaitGroup
	for _, pool := range n.pools() {
		all.Go(func() { do(pool) })
	}
	all.Wait()
}

// hello returns what this process says first on a link.
func (n *Node) hello() hello {
	self, _ := n.members.all()
	self.Bridge = n.wan != nil && n.wan.isBridge()
	return hello{label: n.o.Label, Member: self}
}

// find returns what is known of a process that has introduced itself, or errConflict.
func (n *Node) find(other replication.Member) (replication.Member, error) {
	known, err := n.members.find(other)
	if err != nil || n.wan == nil || other.Region == n.o.Member.Region {
		return known, err
	}
	return n.wan.pool.find(other)
}

// accept takes connections that become links, or carry requests.
func (n *Node) accept(ctx context.Context) {
	acceptAll(ctx, n.listener, func(conn net.Conn) {
		n.links.halfOpen.add(conn)
		n.running.Go(func() { n.links.serveAccepted(ctx, conn, n.hello(), n.serveRequests) })
	})
}

// carry has a connection of a peer carry requests until it is closed.
func (n *Node) serveRequests(conn authConn) error {
	if _, known := n.peer(conn.peer); !known {
		return fmt.Errorf("%w: %s", errUnknownPeer, formatStart(conn.peer))
	}
	return n.requests.serve(conn)
}

// follow tells the core and the dials of every change of the members.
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

// How often the core's clock ticks. What needs the finer one, a request to peers that is to be given
// up, needs a link.
const (
	tickLinked = 25 * time.Millisecond
	tickAlone  = 50 * time.Millisecond
)

// tick moves the core's clock and closes the links that it finds dead.
func (n *Node) tick(ctx context.Context) {
	pause := tickAlone
	for retry.Sleep(ctx, pause) {
		for _, peer := range n.core.Tick() {
			n.links.close(peer, errStale)
		}
		pause = tickAlone
		if n.links.count() > 0 {
			pause = tickLinked
		}
	}
}

// Core returns the state machine that the node drives.
func (n *Node) Core() *replication.Core { return n.core }

// SetState tells the others what state this process is in. It returns when one of them knows, or after
// a second; the rest hear of it from each other.
func (n *Node) SetState(state replication.MemberState) {
	n.core.SetDraining(state == replication.Draining)
	n.inPools(func(pool *members) { pool.setState(state) })
}

// Stop leaves the region, closes the links and returns when nothing of the node runs any more, or when
// the context ends. Later calls return what the first one did.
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
			n.o.Logger.Warn("gossip: could not announce this node's departure; peers will detect it as a failure", "error", err) // the others will find out
		}
	})
	return n.close()
}

// Close is Stop without a word to the others, as when the process is killed. It returns when nothing of the node runs any
// more.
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

// Wire is [replication.Core.Wire], but MinWire until this node has joined, and knows or recalls another region where it was
// told of any: before that it does not know who is there.
func (n *Node) Wire() uint64 {
	if n.members.state() == replication.Joining || n.core.AwaitsRegions() {
		return replication.MinWire
	}
	return n.core.Wire()
}

// Announce is [replication.Core.Announce]. It may be called before Start.
func (n *Node) Announce(topic, value string) error { return n.core.Announce(topic, value) }

// Announcements is [replication.Core.Announcements], but never complete before this node has joined.
func (n *Node) Announcements(topic string) (others []replication.Announcement, complete bool) {
	joined := n.members.state() != replication.Joining
	others, complete = n.core.Announcements(topic)
	return others, complete && joined
}
