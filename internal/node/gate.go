package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

const compareEvery = 100 * time.Millisecond

// agreement is a setting that all nodes must agree on. Its errors omit node addresses, because clients may see them.
type agreement struct {
	topic topics.Topic // under which nodes announce their values
	// conflict describes how the value of another node conflicts with this node's, or returns "".
	conflict   func(own, other, otherNode string) string
	logBlocked func(log *slog.Logger, conflict string)
	logAgreed  func(log *slog.Logger, own string)

	errConflict    error
	errNoValue     error // if not nil, blocks requests while this node's value is empty
	errUnannounced error // if not nil, blocks requests until all other nodes have announced their values
}

// sameLedger blocks checkout while another node has a different ledger, because two ledgers could each sell the same
// units. The value is the ledger's id.
var sameLedger = agreement{
	topic: topics.Ledger,
	conflict: func(own, other, otherNode string) string {
		if other == own {
			return ""
		}
		return fmt.Sprintf("the nodes use different ledgers: %.8s here, %.8s at %s", own, other, otherNode)
	},
	logBlocked: func(log *slog.Logger, conflict string) {
		log.Error("not opening or completing checkouts; give all nodes the same --ledger-url, "+
			"unless the other node belongs to another installation: then stop it, and give that installation its own cluster key", "why", conflict)
	},
	logAgreed:      func(log *slog.Logger, own string) { log.Info("all nodes have the same ledger again", "ledger", own) },
	errConflict:    errors.New("the nodes use different ledgers"),
	errNoValue:     errors.New("the ledger has not responded yet"),
	errUnannounced: errors.New("waiting for the other nodes to announce their ledgers"),
}

// sameEndpoints blocks quotes and new checkouts while another node has an endpoint of the shop that this node lacks.
// Otherwise the total would depend on which node serves a request. The value lists flag names and not URLs, because each
// region may have its own back end. There is no errUnannounced, because sameLedger already makes checkout wait.
var sameEndpoints = agreement{
	topic: topics.Pricing,
	conflict: func(own, other, otherNode string) string {
		for _, flag := range []string{status.QuoteURL, status.CatalogURL} {
			if slices.Contains(strings.Fields(other), flag) && !slices.Contains(strings.Fields(own), flag) {
				return fmt.Sprintf("this node lacks --%s, which %s has", flag, otherNode)
			}
		}
		return ""
	},
	logBlocked: func(log *slog.Logger, conflict string) {
		log.Error("not quoting totals or opening checkouts; set --catalog-url and --quote-url on all nodes or on none", "why", conflict)
	},
	logAgreed: func(log *slog.Logger, _ string) {
		log.Info("no node has an endpoint of the shop that this node lacks; quoting totals and opening checkouts again")
	},
	errConflict: errors.New("this node lacks one of the shop's endpoints that another node has"),
}

// gate blocks requests while the nodes violate an agreement.
type gate struct {
	rule   *agreement
	region *gossip.Node // nil for a standalone node, whose gate is always open
	log    *slog.Logger
	// veto, if not nil, finds a conflict that the announced values do not show. It returns the violated agreement, or nil.
	veto func(own string) (violated *agreement, conflict string)
	open atomic.Bool // all nodes have announced their values, and the latest comparison found no conflict

	mu           sync.Mutex
	value        string     // this node's
	allAnnounced bool       // all other nodes have announced their values at least once
	violated     *agreement // nil if the latest comparison found no conflict
	conflict     string     // describes the violation
}

// announce records this node's value and sends it to the other nodes.
func (g *gate) announce(value string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.value = value
	if g.region != nil {
		g.rule.topic.Announce(g.region, value, g.log)
	}
}

// check returns the reason why requests are blocked, or nil.
func (g *gate) check() error {
	if g.region == nil || g.open.Load() {
		return nil
	}
	return g.compare()
}

// follow periodically compares this node's value with the other nodes' announcements until ctx is done.
func (g *gate) follow(ctx context.Context) {
	every(ctx, compareEvery, func() { _ = g.compare() }) // compare logs a conflict
}

func (g *gate) compare() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.value == "" && g.rule.errNoValue != nil {
		return g.rule.errNoValue
	}
	others, complete := g.region.Announcements(g.rule.topic.Name())
	violated, conflict := g.findConflictLocked(others)
	switch {
	case violated == g.violated:
	case violated != nil:
		violated.logBlocked(g.log, conflict)
	default:
		g.violated.logAgreed(g.log, g.value)
	}

	g.violated = violated
	g.conflict = conflict
	g.allAnnounced = g.allAnnounced || complete
	g.open.Store(g.allAnnounced && violated == nil)
	switch {
	case violated != nil:
		return violated.errConflict
	case !g.allAnnounced:
		return g.rule.errUnannounced
	}
	return nil
}

// findConflictLocked returns the agreement that the nodes violate and a description of the conflict, or nil.
func (g *gate) findConflictLocked(others []replication.Announcement) (violated *agreement, conflict string) {
	for _, a := range slices.Backward(others) {
		if c := g.rule.conflict(g.value, a.Value, status.ShortName(a.Node)+" in "+a.Region); c != "" {
			return g.rule, c
		}
	}
	if g.veto == nil {
		return nil, ""
	}
	return g.veto(g.value)
}

// status returns this node's value, the latest conflict, and whether some nodes have yet to announce their values.
func (g *gate) status() (value, conflict string, waiting bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.value, g.conflict, g.region != nil && !g.allAnnounced
}
