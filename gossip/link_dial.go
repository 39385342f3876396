package gossip

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
)

// steady is how long a link has been up when the next attempt to dial comes soon again.
const stableAfter = 5 * time.Second

// dials are the attempts to keep up a link with each member of a greater start id: of two processes,
// the one with the smaller one dials.
type dials struct {
	// connect dials a member, runs the link and returns why it ended.
	connect func(ctx context.Context, peer replication.Member) error
	logger  *slog.Logger
	running sync.WaitGroup

	mu    sync.Mutex
	peers map[uint64]*dial // those that have a goroutine
}

// dial is the state of one peer.
type dial struct {
	replication.Member
	announced bool   // the member is still there
	failures  uint64 // since the last link that was steady
	err       error  // of the last attempt
}

func newDials(connect func(context.Context, replication.Member) error, logger *slog.Logger) *dials {
	return &dials{connect: connect, logger: logger, peers: make(map[uint64]*dial)}
}

// keep makes peers those that there have to be links with, until the context ends. A link that is up
// with another one is left alone: its own silence will end it.
func (d *dials) setPeers(ctx context.Context, peers []replication.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.peers {
		p.announced = false
	}
	for _, peer := range peers {
		if p, known := d.peers[peer.Start]; known {
			p.Member, p.announced = peer, true
			continue
		}
		d.peers[peer.Start] = &dial{Member: peer, announced: true}
		d.running.Go(func() { d.run(ctx, peer.Start) })
	}
}

// run dials a peer again and again while it is announced.
func (d *dials) run(ctx context.Context, start uint64) {
	backoff := retry.Backoff{Min: minRedial, Max: maxRedial}
	for {
		peer, announced := d.next(start)
		if !announced || ctx.Err() != nil {
			return
		}
		began := time.Now()
		err := d.connect(ctx, peer)
		if ctx.Err() != nil {
			return
		}
		wasStable := time.Since(began) >= stableAfter
		if wasStable {
			backoff.Reset()
		}
		d.recordFailure(start, err, wasStable)
		if delay := backoff.Next(); !retry.Sleep(ctx, delay/2+rand.N(delay)) {
			return
		}
	}
}

func (d *dials) next(start uint64) (peer replication.Member, announced bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.peers[start]
	if !p.announced {
		delete(d.peers, start)
	}
	return p.Member, p.announced
}

// note takes why a connection could not be made, or ended; a fresh one after it had been steady.
func (d *dials) recordFailure(start uint64, err error, wasStable bool) {
	d.mu.Lock()
	p := d.peers[start]
	if wasStable {
		p.failures = 0
	}
	p.failures++
	p.err = err
	name, failures := p.Name, p.failures
	d.mu.Unlock()
	if failures == 1 {
		d.logger.Info("gossip: no link to peer; redialing", "peer", name, "error", err)
	}
}

// last returns how often the last attempts to dial a peer failed, and why.
func (d *dials) lastFailure(start uint64) (failures uint64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.peers[start]; p != nil {
		failures, err = p.failures, p.err
	}
	return failures, err
}

// toDial returns those of the others that this process dials, and not they this one.
func toDial(self replication.Member, others []replication.Member) (greater []replication.Member) {
	for _, o := range others {
		if o.Start > self.Start {
			greater = append(greater, o)
		}
	}
	return greater
}

// dial opens a link with a member, runs it and returns why it ended. When other keys are in use than those that
// the link was made with, it makes another one, which takes over.
func (n *Node) dial(ctx context.Context, peer replication.Member) error {
	l, err := n.connect(ctx, peer)
	if err != nil {
		return err
	}
	defer func() { _ = l.conn.NetConn().Close() }()
	ended := n.runDialed(l)
	pause := time.After(maxRedial) // between two attempts: what a peer says of its keys may come later than its link
	for {
		select {
		case <-ended:
			return l.closeErr
		case <-l.keysChanged:
		case <-pause:
			pause = nil
		}
		if pause == nil && n.outdated(l) {
			if fresh, err := n.connect(ctx, peer); err == nil {
				l, ended = n.switchLink(l, ended, fresh)
			}
			pause = time.After(maxRedial)
		}
	}
}

// connect returns a link with a member, which is to be run.
func (n *Node) connect(ctx context.Context, peer replication.Member) (*link, error) {
	conn, err := dialWithin(ctx, n.o.Network, peer.LinkAddr, dialTimeout)
	if err != nil {
		return nil, err
	}
	return n.links.handshakeDialed(ctx, conn, n.hello(), peer.Start)
}

// runDialled runs a link until ended is closed.
func (n *Node) runDialed(l *link) (ended chan struct{}) {
	ended = make(chan struct{})
	go func() {
		defer close(ended)
		_ = n.links.run(l) // it is why the link was closed
	}()
	return ended
}
