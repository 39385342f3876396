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
	"cartd/cart"
	"cartd/gossip"
	"cartd/internal/ops/status"
)

// Bounds on the connections to one owner. A request waits for one when all are in use. All may stay for a while when
// they are not: another one costs more than a request.
const (
	maxOwnerConns    = 128
	ownerIdleTimeout = 30 * time.Second // less than the owner's
)

// Bounds on streams of events, which share connections with HTTP/2.
const (
	maxStreams   = 1000     // on one connection
	streamWindow = 64 << 10 // bytes that an owner sends ahead of a slow client
	// An owner that hangs is asked whether it is there after streamSilence, and has streamPing to say so.
	streamPingAfter   = 2 * time.Second
	streamPingTimeout = 2 * time.Second
)

// forwarder passes requests on to the nodes that own their carts, and counts those that others pass on to this one.
type forwarder struct {
	core               *gossip.Core
	transport, streams *http.Transport // where a host is the start id of a node

	peers    devPeers
	received atomic.Int64 // requests
}

func newForwarder(region *gossip.Node, dev bool, log *slog.Logger) *forwarder {
	f := &forwarder{core: region.Core(), transport: &http.Transport{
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
	f.streams.Protocols.SetUnencryptedHTTP2(true) // as far as it knows
	f.streams.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: streamWindow, SendPingTimeout: streamPingAfter, PingTimeout: streamPingTimeout}
	return f
}

// peerProtocols are what nodes pass requests on by.
func peerProtocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetUnencryptedHTTP2(true) // as far as the server knows
	return p
}

// Forward has the owners of a cart tried.
func (f *forwarder) Forward(id cart.ID, stream bool, try func(owner http.RoundTripper) (answered bool)) (here bool) {
	transport := f.transport
	if stream {
		transport = f.streams
	}
	return f.core.Forward(id, false, func(m gossip.Member) bool { return try(owner{transport, &f.peers, m.Start, m.MaxWire}) })
}

var _ api.CartMaker = (*forwarder)(nil)

// MakesCarts reports whether the clock of this node is not off: else it makes no events.
func (f *forwarder) MakesCarts() bool {
	_, off := f.core.ClockSkew()
	return !off
}

// answer has next answer what others pass on. That it came over a connection of theirs is all that tells so, and what
// they pass on goes no further.
func (f *forwarder) peerHandler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.peers.prepareIncoming(r) != nil {
			panic(http.ErrAbortHandler) // without an answer the peer tries another owner, or answers itself
		}
		f.received.Add(1)
		next.ServeHTTP(w, r)
	})
}

// close closes the connections that are not in use.
func (f *forwarder) close(context.Context) error {
	f.transport.CloseIdleConnections()
	f.streams.CloseIdleConnections()
	return nil
}

// owner is a node that is asked.
type owner struct {
	transport *http.Transport
	peers     *devPeers
	start     uint64
	wire      uint64
}

var _ api.Versioned = owner{}

// Wire implements api.Versioned.
func (o owner) Wire() uint64 { return o.wire }

// RoundTrip sends a request to the node.
func (o owner) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := o.peers.prepareOutgoing(r, o); err != nil {
		return nil, err
	}
	r.URL.Host = status.StartID(o.start)
	return o.transport.RoundTrip(r)
}
