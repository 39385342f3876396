package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// A node sets the Host of a forwarded request to show whether it runs with --dev. Unlike a header, the Host is never copied
// from the client's request.
const (
	devHost    = "dev.cartd"
	publicHost = "public.cartd"
)

// devPeers keeps one node's --dev from opening up other nodes. A forwarded request is trusted only if both the node
// that received it and the owner that serves it run with --dev.
type devPeers struct {
	dev bool // this node runs with --dev
	log *slog.Logger

	warned sync.Map // start ids of the peers that a warning was logged for
}

// host returns the Host of the requests that this node forwards.
func (p *devPeers) host() string {
	if p.dev {
		return devHost
	}
	return publicHost
}

// fromDev reports whether the node that forwarded r runs with --dev.
func fromDev(r *http.Request) bool { return r.Host == devHost }

// warnIfDifferent logs, once per peer, that the node that forwarded r has another --dev setting than this node.
func (p *devPeers) warnIfDifferent(r *http.Request) {
	if fromDev(r) == p.dev {
		return
	}

	start, _ := r.Context().Value(peerKey{}).(uint64)
	if _, warned := p.warned.LoadOrStore(start, nil); !warned {
		p.log.Warn("this node and a peer differ in --dev; ignoring --dev for requests forwarded between them; give all nodes the same setting",
			"peer_start_id", status.StartID(start), "peer_has_dev", !p.dev)
	}
}

type peerKey struct{}

// withPeer adds the start id of the connected peer to the context of the connection's requests.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	from, _ := conn.(gossip.RequestConn)
	return context.WithValue(ctx, peerKey{}, from.Peer)
}
