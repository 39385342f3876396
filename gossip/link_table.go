package gossip

import (
	"errors"
	"log/slog"
	"maps"
	"net"
	"sync"

	"cartd/gossip/replication"
)

// links is the table of a node's links. It holds at most one link per peer.
type links struct {
	rejections *rejections
	logger     *slog.Logger
	core       *replication.Core
	find       func(replication.Member) (replication.Member, error) // completes a hello with memberlist's data
	halfOpen   halfOpen

	mu      sync.Mutex
	id      *credentials
	up      map[uint64]*link // by start id
	stopped bool
}

func newLinks(
	id *credentials,
	core *replication.Core,
	find func(replication.Member) (replication.Member, error),
	rejected *rejections,
	logger *slog.Logger,
) *links {
	ls := &links{id: id, rejections: rejected, logger: logger, core: core, find: find, up: make(map[uint64]*link)}
	ls.halfOpen = halfOpen{limit: maxHalfOpen, onEvict: func(conn net.Conn) {
		rejected.add(linkCrowd, conn.RemoteAddr().String(), errTooManyConns)
	}}
	return ls
}

// credentials returns the credentials to use for new connections.
func (ls *links) credentials() *credentials {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.id
}

// run registers l as the link to its peer, runs it, and returns the error that ended it.
//
// An existing link to that peer is closed first, because a peer that reconnects knows best whether its old link still
// works. If the old link was made with other keys, this is a key rotation, and the core sees no interruption.
func (ls *links) run(l *link) error {
	renewed := false
	for {
		before, err := ls.register(l)
		if err != nil {
			l.close(err)
			if renewed {
				ls.core.Down(l.peer.Start, err)
			}
			return err
		}
		if before == nil {
			break
		}
		if before.localKey != l.localKey || before.peerKey != l.peerKey {
			before.close(errRenewed)
		} else {
			before.close(errReplaced)
		}
		<-before.done
		renewed = renewed || errors.Is(before.closeErr, errRenewed)
		ls.remove(before)
	}
	ls.logger.Info("gossip: link up", "peer", l.peer.Name, "wire", l.wire)
	err := l.run()
	ls.remove(l)
	ls.logger.Info("gossip: link down", "peer", l.peer.Name, "error", err)
	switch {
	case errors.Is(err, errReplaced):
		ls.rejections.add(linkReplaced, l.peer.Name, err)
	case errors.Is(err, errFrame):
		ls.rejections.add(frameSize, l.peer.Name, err)
	case errors.Is(err, errTruncated):
		ls.rejections.add(frameTruncated, l.peer.Name, err)
	case errors.Is(err, errRejectedFrame):
		ls.rejections.add(frameMalformed, l.peer.Name, err)
	}
	return err
}

// register makes l the link to its peer. If the peer already has a link, register changes nothing and returns that
// link. It fails if the node has stopped or the peer's key has been removed.
func (ls *links) register(l *link) (before *link, err error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	switch {
	case ls.stopped:
		return nil, errStopped
	case !ls.id.has(l.peerKey): // the key was removed during the handshake
		return nil, errKeyRemoved
	}
	before = ls.up[l.peer.Start]
	if before == nil {
		ls.up[l.peer.Start] = l
	}
	return before, nil
}

func (ls *links) remove(l *link) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.up[l.peer.Start] == l {
		delete(ls.up, l.peer.Start)
	}
}

// poke wakes the writer of the link to peer, if there is one.
func (ls *links) poke(peer uint64) {
	ls.mu.Lock()
	l := ls.up[peer]
	ls.mu.Unlock()
	if l != nil {
		l.poke()
	}
}

// peer returns the linked peer with the given start id.
func (ls *links) peer(start uint64) (replication.Member, bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.up[start]; l != nil {
		return l.peer, true
	}
	return replication.Member{}, false
}

// close closes the link to peer, if there is one.
func (ls *links) close(peer uint64, cause error) {
	ls.mu.Lock()
	l := ls.up[peer]
	ls.mu.Unlock()
	if l != nil {
		l.close(cause)
	}
}

// stop closes all links and prevents new ones.
func (ls *links) stop() {
	ls.mu.Lock()
	ls.stopped = true
	ls.mu.Unlock()
	for _, l := range ls.all() {
		l.close(errStopped)
	}
}

// all returns a snapshot of the links, keyed by the peer's start id.
func (ls *links) all() map[uint64]*link {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return maps.Clone(ls.up)
}

// count returns the number of links.
func (ls *links) count() int {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.up)
}
