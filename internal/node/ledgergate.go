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
	errLedgerUnknown  = errors.New("the ledger has not answered yet")
	errLedgersDiffer  = errors.New("the ledgers differ")
	errLedgersUnheard = errors.New("the other nodes have not told their ledgers yet")
)

// ledgerGate keeps a node from selling beside one with another ledger, in which the same units could be sold again.
type ledgerGate struct {
	region *gossip.Node // nil where the node is alone
	log    *slog.Logger
	open   atomic.Bool

	mu     sync.Mutex
	id     string // as the ledger last told it
	heard  bool   // all others have told theirs, at some time
	differ error
}

// identify notes and announces the id of the ledger.
func (g *ledgerGate) identify(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.id = id; g.region != nil {
		_ = g.region.Announce(ledgerTopic, id) // it is short enough
	}
}

// pass returns why no checkout may be opened or completed, or nil.
func (g *ledgerGate) pass() error {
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
	var differ error
	for _, a := range others {
		if a.Value != g.id {
			differ = fmt.Errorf("%w: %.8s here, %.8s at %s in %s", errLedgersDiffer, g.id, a.Value, status.ShortName(a.Node), a.Region)
		}
	}
	switch {
	case differ != nil && g.differ == nil:
		g.log.Error("no checkout is opened or completed: give all nodes the same --ledger-url", "why", differ)
	case differ == nil && g.differ != nil:
		g.log.Info("all nodes have the same ledger again", "ledger", g.id)
	}
	g.differ, g.heard = differ, g.heard || complete
	g.open.Store(g.heard && differ == nil)
	switch {
	case differ != nil:
		return errLedgersDiffer // clients are told this, and no addresses
	case !g.heard:
		return errLedgersUnheard
	}
	return nil
}

func (g *ledgerGate) fill(z *status.Checkout) {
	g.mu.Lock()
	defer g.mu.Unlock()
	z.LedgerID, z.Refusal, z.Uncompared = g.id, textOf(g.differ), g.region != nil && !g.heard
}
