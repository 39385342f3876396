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

// ledgerTopic is the gossip topic under which nodes announce their ledger ids.
const ledgerTopic = "ledger"

var (
	errLedgerUnknown      = errors.New("the ledger has not responded yet")
	errLedgersDiffer      = errors.New("the nodes use different ledgers")
	errLedgersUnannounced = errors.New("waiting for the other nodes to announce their ledgers")
)

// ledgerGate blocks checkout while any other node announces a different ledger, because two ledgers could each sell the
// same units.
type ledgerGate struct {
	region *gossip.Node // nil for a standalone node
	log    *slog.Logger
	open   atomic.Bool

	mu           sync.Mutex
	id           string // the ledger's most recently read id
	allAnnounced bool   // all other nodes have announced their ledgers at least once
	mismatch     error
}

// setID records the ledger's id and announces it to the other nodes.
func (g *ledgerGate) setID(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.id = id
	if g.region != nil {
		_ = g.region.Announce(ledgerTopic, id) // fails only if the value is too long
	}
}

// check returns nil if this node may open and complete checkouts, and otherwise an error with the reason.
func (g *ledgerGate) check() error {
	if g.region == nil || g.open.Load() {
		return nil
	}
	return g.compare()
}

// follow periodically compares the ledger's id with the other nodes' announcements until ctx is done.
func (g *ledgerGate) follow(ctx context.Context) {
	every(ctx, compareLedgersEvery, func() { _ = g.compare() }) // compare logs a mismatch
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
		return errLedgersDiffer // clients see this error, so it omits node addresses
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
