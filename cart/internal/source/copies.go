package source

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// Copies is what other nodes have said about a cart.
type Copies struct {
	States      []*crdt.State // their durable states
	Absent      bool          // one of them has definitely not found the cart
	Behind      bool          // that one is in a region which is behind a third
	Unavailable bool          // one of them may have the cart, but cannot provide it
	Silent      int           // how many have not replied
	Filling     bool          // this region has yet to receive the cart's slot from another one
}

// Decode validates the payloads of a result, and counts those that it rejects.
func (p *Peers) Decode(r lookup.Result) Copies {
	c := Copies{Absent: r.Absent, Behind: r.Behind, Unavailable: r.Unavailable, Silent: r.Silent, Filling: r.Filling}
	for _, payload := range r.Payloads {
		d, err := crdt.DecodeDelta(payload)
		switch {
		case err != nil || len(d.Base) > 0:
			p.CountMalformed()
		case !d.Erased && len(d.VV) == 0:
			c.Unavailable = true
		case p.Accepts(d):
			if state, err := new(crdt.State).Apply(d); err == nil {
				c.States = append(c.States, state)
			}
		}
	}
	return c
}

// InRegion asks the peers of this region for a cart, and waits for their replies.
func (p *Peers) InRegion(id rules.ID, reach lookup.Reach) Copies {
	return p.await(func(done func(lookup.Result)) { p.AskPeers(id, reach, done) })
}

// await starts a request and waits for its result, or until the service stops.
func (p *Peers) await(start func(done func(lookup.Result))) Copies {
	var result lookup.Result
	done := make(chan struct{})
	start(func(r lookup.Result) {
		result = r
		close(done)
	})
	p.env.Scheduler.Wait(done, p.env.Tasks.Context().Done(), nil)
	if !sched.Closed(done) {
		return Copies{Unavailable: true}
	}
	return p.Decode(result)
}

// RulesOutUnsaved reports whether the peers' replies show that this region holds no unsaved change of the cart. Up to Tolerate
// peers may be silent, because more nodes than that hold each acknowledged change.
func (p *Peers) RulesOutUnsaved(c Copies) bool {
	return len(c.States) == 0 && !c.Unavailable && c.Silent <= p.Tolerate
}

// withResult adapts done to the callback of [Replicator.Fetch].
func withResult(done func(lookup.Result)) func(payloads [][]byte, complete bool) {
	return func(payloads [][]byte, complete bool) {
		done(lookup.Result{Payloads: payloads, Unavailable: !complete})
	}
}

// standbyTimeout leaves a request enough time to ask other regions if the standby hangs too.
const standbyTimeout = 500 * time.Millisecond

var errNoStandby = errors.New("cart: the store has no standby")

// ReadStandby is like [Store.Read] for a standby.
func (s *Store) ReadStandby(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if s.Shared == nil {
		return nil, errNoStandby
	}
	ctx, cancel := s.env.Scheduler.WithTimeout(ctx, standbyTimeout)
	defer cancel()
	return s.Shared.LoadFromStandby(ctx, id)
}

// laggingRead is the duration from which the three reads of a first login leave too little of LoadWait for its writes.
const laggingRead = LoadWait / 5

// StandbyIsFaster reports whether the store's last read lagged, and a standby responds for a cart.
func (s *Store) StandbyIsFaster(ctx context.Context, id rules.ID) bool {
	if !s.readLagged.Load() {
		return false
	}
	_, err := s.ReadStandby(ctx, id)
	return !IsReadFailure(err)
}
