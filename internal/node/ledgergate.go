package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// ledgerTopic is under which nodes announce the ids of their ledgers.
const ledgerTopic = "ledger"

var (
	errLedgerUnknown      = errors.New("the ledger has not responded yet")
	errLedgersDiffer      = errors.New("the nodes use different ledgers")
	errLedgersUnannounced = errors.New("waiting for the other nodes to announce their ledgers")
)

// ledgerGate keeps a node from selling beside one with another ledger, in which the same units could be sold again.
type ledgerGate struct {
	region *gossip.Node // nil where the node is alone
	log    *slog.Logger
	open   atomic.Bool

	mu           sync.Mutex
	id           string // as the ledger last told it
	allAnnounced bool   // all others have told theirs, at some time
	mismatch     error
}

// identify notes and announces the id of the ledger.
func (g *ledgerGate) setID(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.id = id; g.region != nil {
		_ = g.region.Announce(ledgerTopic, id) // it is short enough
	}
}

// pass returns why no checkout may be opened or completed, or nil.
func (g *ledgerGate) check() error {
	if g.region == nil || g.open.Load() {
		return nil
	}
	return g.compare()
}

// follow keeps up with the other nodes until ctx is done.
func (g *ledgerGate) follow(ctx context.Context) {
	every(ctx, compareLedgersEvery, func() { _ = g.compare() }) // which logs it
}

func (g *ledgerGate) compare() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.id == "" {
		return errLedgerUnknown
	}
	others, complete := g.region.Announcements(ledgerTopic)
	var mismatch error
	for _, a := range others {
		if a.Value != g.id {
			mismatch = fmt.Errorf("%w: %.8s here, %.8s at %s in %s", errLedgersDiffer, g.id, a.Value, status.ShortName(a.Node), a.Region)
		}
	}
	switch {
	case mismatch != nil && g.mismatch == nil:
		g.log.Error("not opening or completing checkouts; give all nodes the same --ledger-url", "why", mismatch)
	case mismatch == nil && g.mismatch != nil:
		g.log.Info("all nodes have the same ledger again", "ledger", g.id)
	}
	g.mismatch, g.allAnnounced = mismatch, g.allAnnounced || complete
	g.open.Store(g.allAnnounced && mismatch == nil)
	switch {
	case mismatch != nil:
		return errLedgersDiffer // clients are told this, and no addresses
	case !g.allAnnounced:
		return errLedgersUnannounced
	}
	return nil
}

func (g *ledgerGate) fill(s *status.Checkout) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s.LedgerID, s.Refusal, s.Uncompared = g.id, errorText(g.mismatch), g.region != nil && !g.allAnnounced
}
