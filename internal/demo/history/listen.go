package history

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/gossip/replication"
	"cartd/internal/base/lookup"
)

// Replicator wraps a node's replicator so that the recorder sees the deltas that the node creates and the payloads that
// it fetches.
func (r *Recorder) Replicator(node string, next *replication.Core) cart.Replicator {
	return &replicator{next, r, node}
}

type replicator struct {
	*replication.Core

	recorder *Recorder
	node     string
}

func (p *replicator) Replicate(id [16]byte, delta []byte, held func(holder uint64)) {
	p.recorder.authored(p.node, id, delta)
	p.Core.Replicate(id, delta, p.recorder.acknowledging(p.node, id, delta, held))
}

func (p *replicator) Spread(id [16]byte, state []byte, held func(holder uint64)) {
	p.Core.Spread(id, state, p.recorder.acknowledging(p.node, id, state, held))
}

func (p *replicator) Cross(id [16]byte, delta []byte, durable bool, held func(holder uint64)) {
	p.Core.Cross(id, delta, durable, p.recorder.acknowledging(p.node, id, delta, held))
}

func (p *replicator) Fetch(id [16]byte, lacking bool, answer func(payloads [][]byte, complete bool)) {
	p.Core.Fetch(id, lacking, p.recording(id, answer))
}

func (p *replicator) FetchFromHolders(id [16]byte, answer func(payloads [][]byte, complete bool)) {
	p.Core.FetchFromHolders(id, p.recording(id, answer))
}

func (p *replicator) AskPeers(id [16]byte, reach lookup.Reach, done func(lookup.Result)) {
	p.Core.AskPeers(id, reach, p.recordingResult(id, done))
}

func (p *replicator) AskRegions(id [16]byte, reply func(lookup.Result)) (asked int) {
	return p.Core.AskRegions(id, p.recordingResult(id, reply))
}

func (p *replicator) AskRegionsAhead(id [16]byte, reply func(lookup.Result)) (asked int) {
	return p.Core.AskRegionsAhead(id, p.recordingResult(id, reply))
}

// recordingResult wraps the callback of a search.
func (p *replicator) recordingResult(id [16]byte, next func(lookup.Result)) func(lookup.Result) {
	return func(r lookup.Result) {
		for _, payload := range r.Payloads {
			p.recorder.arrived(arrival{node: p.node, at: time.Now()}, id, payload)
		}
		next(r)
	}
}

// recording wraps the callback of a fetch.
func (p *replicator) recording(id [16]byte, answer func([][]byte, bool)) func([][]byte, bool) {
	return func(payloads [][]byte, complete bool) {
		for _, payload := range payloads {
			p.recorder.arrived(arrival{node: p.node, at: time.Now()}, id, payload)
		}
		answer(payloads, complete)
	}
}

// Carts wraps a node's carts so that the recorder sees the payloads that the node receives.
func (r *Recorder) Carts(node string, next replication.Carts) replication.Carts {
	return &carts{next, r, node}
}

type carts struct {
	replication.Carts
	recorder *Recorder
	node     string
}

func (c *carts) Deliver(from uint64, id [16]byte, payload []byte) (held, lacks bool) {
	a := arrival{node: c.node, at: time.Now(), peer: from}
	held, lacks = c.Carts.Deliver(from, id, payload)
	if held {
		c.recorder.arrived(a, id, payload)
	}
	return held, lacks
}

func (c *carts) Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool) {
	a := arrival{node: c.node, at: time.Now(), region: region}
	held, lacks = c.Carts.Arrive(region, durable, id, payload)
	if held {
		c.recorder.arrived(a, id, payload)
	}
	return held, lacks
}

func (c *carts) State(ctx context.Context, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	payload, held, err = c.Carts.State(ctx, id)
	return payload, c.recorder.acknowledging(c.node, id, payload, held), err
}
