package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"cartd/api"
	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/node/tunnel"
)

// tunnelHost is the Host of a request that opens a tunnel.
const tunnelHost = "tunnel.cartd"

// Limits of the HTTP connections to one owner. Idle ones stay open, because a new connection costs more than a request.
const (
	maxOwnerConns    = 128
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
	core *replication.Core

	// The host in a request's URL is the owner's start id.
	transport *http.Transport // opens tunnels, and carries operators' requests
	streams   *http.Transport
	tunnels   *tunnel.Client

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
	f.peers = devPeers{dev: dev, log: log}
	f.tunnels = tunnel.NewClient(f.transport, tunnelHost)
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

// servePeers serves the requests of other nodes, and sets n.forwards. It must be called before the public server starts,
// so that it stops after that server.
func (n *Node) servePeers(o api.Options) {
	n.forwards = newForwarder(n.region, n.config.Dev, n.log)
	o.Relayed = fromDev
	forwarded := n.forwards.peerHandler(api.New(o))
	tunnels := tunnel.NewServer(forwarded, n.log)
	n.onStop(stopTimeout, tunnels.Shutdown)
	others := n.withPeerAdmin(n.withConnectionClose(forwarded))
	n.serve(n.region.Requests(), &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host == tunnelHost {
				tunnels.ServeHTTP(w, r)
				return
			}
			others.ServeHTTP(w, r)
		}),
		ConnContext: withPeer,
		Protocols:   peerProtocols(),

		// Forwarding adds headers.
		MaxHeaderBytes:      2 * maxHeaderBytes,
		MaxHeaderValueCount: 2 * http.DefaultMaxHeaderValueCount,
	})
	n.onStop(stopTimeout, n.forwards.close)
}

// peerProtocols returns the HTTP versions that the server for forwarded requests accepts.
func peerProtocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetUnencryptedHTTP2(true) // the link is encrypted, but the server does not know that
	return p
}

// Forward implements [api.Forwarder]. It calls try with each owner of the cart in turn, until one
// responds. It returns true if this node has to serve the request itself.
func (f *forwarder) Forward(id rules.ID, stream bool, try func(api.Owner) (responded bool)) (here bool) {
	f.steps.wait()
	return f.core.Forward(id, func(m replication.Member) bool {
		to := owner{transport: f.tunnels, host: f.peers.host(), start: m.Start, wire: m.MaxWire}
		if stream {
			to.transport = f.streams
		}
		return try(to)
	})
}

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
		f.peers.warnIfDifferent(r)
		f.received.Add(1)
		f.steps.wait()
		next.ServeHTTP(w, r)
	})
}

// close closes the tunnels and the idle connections to owners.
func (f *forwarder) close(context.Context) error {
	f.tunnels.Close()
	f.transport.CloseIdleConnections()
	f.streams.CloseIdleConnections()
	return nil
}

// owner is an [api.Owner]. It sends requests to one owner of a cart.
type owner struct {
	transport http.RoundTripper
	host      string // see devHost
	start     uint64
	wire      uint64
}

// Wire returns the highest wire version that the owner supports.
func (o owner) Wire() uint64 { return o.wire }

// RoundTrip sends r to the owner.
func (o owner) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Host = o.host
	r.URL.Host = strconv.FormatUint(o.start, 16)
	return o.transport.RoundTrip(r)
}
