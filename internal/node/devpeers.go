package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// A node says in the Host of what it passes on whether it has --dev. Unlike a header, that is nothing that a client could have
// a node of any release pass on.
const (
	devHost    = "dev.cartd"
	publicHost = "public.cartd"
	// wireDev is the version from which on nodes say so, and heed it.
	wireDev = 2
)

// devPeers keeps --dev from speaking for other nodes: it counts only where both the node that a client came to and the owner
// that answers have it.
type devPeers struct {
	dev       bool // this node has it
	transport http.RoundTripper
	log       *slog.Logger

	probed sync.Map // whether a node of the first release has it, by its start id
	warned sync.Map // start ids
}

var errDevOwner = errors.New("the owner runs with --dev and would trust this node's clients")

// sending prepares a request to an owner, or returns why that is not to be asked.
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

// receiving prepares a request of a peer for fromDev, or returns why that cannot be told.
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

// fromDev reports whether the node that passed a request on has --dev.
func fromDev(r *http.Request) bool { return r.Host == devHost }

// probe finds out whether a node of the first release has --dev, which it tells nobody. It is asked to make a cart with a price
// and a durability that there is not. It refuses the first of the two that it does not take, so nothing is made.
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

// warn tells of a peer with the other setting, once.
func (p *devPeers) warn(start uint64) {
	if _, warned := p.warned.LoadOrStore(start, nil); !warned {
		p.log.Warn("this node and a peer differ in --dev; ignoring --dev for requests forwarded between them",
			"peer_start_id", status.StartID(start), "peer_has_dev", !p.dev)
	}
}

type peerKey struct{}

// withPeer has the requests of a connection know the start id of the node that they come from.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	from, _ := conn.(gossip.RequestConn)
	return context.WithValue(ctx, peerKey{}, from.Peer)
}
