package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api"
	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

// Limits of the connection pool to one owner. If all connections are busy, a request waits for one. All of them may
// stay open while idle, because a new connection costs more than a request.
const (
	maxOwnerConns    = 128              // package api lets adds that wait for the shop take half of them
	ownerIdleTimeout = 30 * time.Second // shorter than the owner's idleTimeout
)

// Limits of forwarded event streams, which share HTTP/2 connections.
const (
	maxStreams   = 1000     // per connection
	streamWindow = 64 << 10 // bytes that an owner may send ahead of a slow client
	// To detect a hung owner, a connection is pinged after streamPingAfter without a frame, and closed if there is no
	// reply within streamPingTimeout.
	streamPingAfter   = 2 * time.Second
	streamPingTimeout = 2 * time.Second
)

// forwarder forwards requests to the owners of their carts, and counts the requests that other nodes forward to this
// one.
type forwarder struct {
	core               *replication.Core
	transport, streams *http.Transport // the host in a request's URL is the owner's start id

	steps    *stepGate
	peers    devPeers
	received atomic.Int64 // requests forwarded to this node
}

func newForwarder(region *gossip.Node, dev bool, log *slog.Logger) *forwarder {
	f := &forwarder{core: region.Core(), steps: newStepGate(time.Now), transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			start, err := strconv.ParseUint(host, 16, 64)
			if err != nil {
				return nil, fmt.Errorf("invalid start id: %w", err)
			}
			return region.Dial(ctx, start)
		},
		DisableCompression:     true,
		MaxConnsPerHost:        maxOwnerConns,
		MaxIdleConnsPerHost:    maxOwnerConns,
		IdleConnTimeout:        ownerIdleTimeout,
		MaxResponseHeaderBytes: 2 * maxHeaderBytes,
	}}
	f.peers = devPeers{dev: dev, transport: f.transport, log: log}
	f.streams = f.transport.Clone()
	f.streams.Protocols = new(http.Protocols)
	f.streams.Protocols.SetUnencryptedHTTP2(true) // the link is encrypted, but the transport does not know that
	f.streams.HTTP2 = &http.HTTP2Config{
		MaxReceiveBufferPerStream: streamWindow,
		SendPingTimeout:           streamPingAfter,
		PingTimeout:               streamPingTimeout,
	}
	return f
}

// peerProtocols returns the HTTP versions that the server for forwarded requests accepts.
func peerProtocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetUnencryptedHTTP2(true) // the link is encrypted, but the server does not know that
	return p
}

// Forward implements [api.Forwarder]. It calls try with a transport to each owner of the cart in turn, until one
// responds. It returns true if this node has to serve the request itself.
func (f *forwarder) Forward(id rules.ID, stream bool, try func(owner http.RoundTripper) (answered bool)) (here bool) {
	f.steps.wait()
	transport := f.transport
	if stream {
		transport = f.streams
	}
	return f.core.Forward(id, false, func(m replication.Member) bool { return try(owner{transport, &f.peers, m.Start, m.MaxWire}) })
}

var _ api.CartMaker = (*forwarder)(nil)

// MakesCarts reports whether this node can create carts. It cannot while its clock is skewed, because it then creates
// no events.
func (f *forwarder) MakesCarts() bool {
	f.steps.wait()
	_, off := f.core.ClockSkew()
	return !off
}

// peerHandler wraps next, the handler for requests that other nodes have forwarded. Such a request is recognized only
// by arriving on a peer connection, and is never forwarded again.
func (f *forwarder) peerHandler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.peers.prepareIncoming(r) != nil {
			panic(http.ErrAbortHandler) // without a response, the peer tries another owner or serves the request itself
		}
		f.received.Add(1)
		f.steps.wait()
		next.ServeHTTP(w, r)
	})
}

// close closes the idle connections to owners.
func (f *forwarder) close(context.Context) error {
	f.transport.CloseIdleConnections()
	f.streams.CloseIdleConnections()
	return nil
}

// owner is an [http.RoundTripper] that sends requests to one owner of a cart.
type owner struct {
	transport *http.Transport
	peers     *devPeers
	start     uint64
	wire      uint64
}

var _ api.Versioned = owner{}

// Wire returns the highest wire version that the owner supports. It implements [api.Versioned].
func (o owner) Wire() uint64 { return o.wire }

// RoundTrip sends r to the owner.
func (o owner) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := o.peers.prepareOutgoing(r, o); err != nil {
		return nil, err
	}
	r.URL.Host = status.StartID(o.start)
	return o.transport.RoundTrip(r)
}

// A node sets the Host of a forwarded request to show whether it runs with --dev. A custom header would not be safe,
// because a client could get a node of an older release to forward it. No release lets a client choose the Host.
const (
	devHost    = "dev.cartd"
	publicHost = "public.cartd"
	// wireDev is the first wire version whose nodes set and check these hosts.
	wireDev = 2
)

// devPeers keeps one node's --dev from opening up other nodes. A forwarded request is trusted only if both the node
// that received it and the owner that serves it run with --dev.
type devPeers struct {
	dev       bool // this node runs with --dev
	transport http.RoundTripper
	log       *slog.Logger

	probed sync.Map // start id to bool: whether that 0.1.0 node runs with --dev
	warned sync.Map // start ids of the peers that a warning was logged for
}

var errDevOwner = errors.New("the owner runs with --dev and would trust this node's clients")

// prepareOutgoing sets the Host of a request that is being forwarded to an owner. It returns an error if the request
// must not be sent, because the owner is a 0.1.0 node that has --dev, or may have it, while this node does not.
func (p *devPeers) prepareOutgoing(r *http.Request, to owner) error {
	if p.dev {
		r.Host = devHost
		return nil
	}
	r.Host = publicHost
	if to.wire >= wireDev {
		return nil
	}
	dev, err := p.probe(r.Context(), to.start)
	if dev {
		p.warn(to.start)
		return errDevOwner
	}
	return err
}

// prepareIncoming makes sure that fromDev is correct for a forwarded request. A 0.1.0 peer does not mark the
// Host, so a node with --dev probes that peer. It returns an error if the probe fails.
func (p *devPeers) prepareIncoming(r *http.Request) error {
	peer, _ := r.Context().Value(peerKey{}).(uint64)
	if r.Host != devHost && r.Host != publicHost {
		if !p.dev {
			return nil
		}
		dev, err := p.probe(r.Context(), peer)
		if err != nil {
			return err
		}
		if dev {
			r.Host = devHost
		}
	}
	if fromDev(r) != p.dev {
		p.warn(peer)
	}
	return nil
}

// fromDev reports whether the node that forwarded r runs with --dev.
func fromDev(r *http.Request) bool { return r.Host == devHost }

// probe reports whether the 0.1.0 node with the given start id runs with --dev, and caches the result. Such a
// node does not announce the setting, so probe sends it a request to create a cart with a price and an invalid
// durability. Without --dev, the node rejects the price with 422. With --dev, it rejects the durability with 400.
// Neither case creates a cart.
func (p *devPeers) probe(ctx context.Context, start uint64) (dev bool, err error) {
	if known, ok := p.probed.Load(start); ok {
		return known.(bool), nil
	}
	const priced = `{"currency":"EUR","line_items":[{"sku":"A","unit_price":{"amount":1,"currency":"EUR"}}]}`
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+status.StartID(start)+"/v1/carts", strings.NewReader(priced))
	if err != nil {
		return false, err
	}
	r.Header = http.Header{"Content-Type": {"application/json"}, "Cart-Durability": {"none"}}
	response, err := p.transport.RoundTrip(r)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	dev = response.StatusCode == http.StatusBadRequest
	if !dev && response.StatusCode != http.StatusUnprocessableEntity {
		return false, fmt.Errorf("cannot determine whether the peer runs with --dev: unexpected status %d", response.StatusCode)
	}
	p.probed.Store(start, dev)
	return dev, nil
}

// warn logs, once per peer, that the peer's --dev setting differs from this node's.
func (p *devPeers) warn(start uint64) {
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
