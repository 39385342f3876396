package customerkey

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

const reviewEvery = 100 * time.Millisecond

var errKeysUnannounced = errors.New("waiting for the other nodes to announce their customer keys")

// Cluster is the other nodes of all regions.
type Cluster interface {
	Announce(topic, value string) error
	Announcements(topic string) (others []replication.Announcement, complete bool)
}

// Guard hands out a key while it may serve.
type Guard struct {
	key         *rules.CustomerKey
	fingerprint string
	cluster     Cluster // nil where the node is alone
	log         *slog.Logger
	serves      atomic.Bool
	searched    bool // Inspect has come to an end once

	mu        sync.Mutex
	stage     stage
	foreign   bool // the store has carts of another key
	rivals    []claim
	rejection error
}

// New announces a key.
func New(key *rules.CustomerKey, cluster Cluster, log *slog.Logger) *Guard {
	g := &Guard{key: key, fingerprint: keyfile.CustomerFingerprint(key), cluster: cluster, log: log}
	g.announceLocked()
	return g
}

// Key returns the key, or why it may not be used.
func (g *Guard) Key() (*rules.CustomerKey, error) {
	if !g.serves.Load() {
		if err := g.review(); err != nil {
			return nil, err
		}
	}
	return g.key, nil
}

// Follow keeps up with the other nodes until ctx is done. madeCarts tells whether this process has used the key.
func (g *Guard) Follow(ctx context.Context, madeCarts func() bool) {
	ticker := time.NewTicker(reviewEvery)
	defer ticker.Stop()
	for {
		if madeCarts() {
			g.recordCarts(true, false)
		}
		_ = g.review() // which logs it
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// witness notes that there are carts of this key, or of others.
func (g *Guard) recordCarts(own, foreign bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if own {
		g.stage = used
	}
	g.foreign = foreign
}

// review decides anew, and returns why the key may not be used.
func (g *Guard) review() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	own, complete := claim{fingerprint: g.fingerprint, stage: g.stage, nodes: 1}, true
	if g.cluster != nil {
		var others []replication.Announcement
		others, complete = g.cluster.Announcements(topic)
		own, g.rivals = tally(own, others)
	}
	g.setRejectionLocked(g.checkLocked(own))
	switch {
	case own.stage == used:
		g.stage = used
	case g.rejection != nil:
		g.stage = configured
	case complete, own.stage == serving:
		g.stage = serving
	}
	g.announceLocked()
	g.serves.Store(g.rejection == nil && g.stage > configured)
	if g.rejection == nil && g.stage == configured {
		return errKeysUnannounced
	}
	return g.rejection
}

func (g *Guard) checkLocked(own claim) error {
	if len(g.rivals) > 0 { // the strongest is named: an operator will fetch that key
		if err := own.checkAgainst(slices.MaxFunc(g.rivals, claim.compare)); err != nil {
			return err
		}
	}
	if g.foreign && own.stage != used {
		return fmt.Errorf("this node's customer key %s is not the key that created the customer carts in the store", g.fingerprint)
	}
	return nil
}

func (g *Guard) setRejectionLocked(reason error) {
	switch {
	case reason != nil && g.rejection == nil:
		g.log.Error("rejecting customer requests; give all nodes the same, original --customer-key-file", "why", reason)
	case reason == nil && g.rejection != nil:
		g.log.Info("accepting customer requests again", "customer_key", g.fingerprint)
	}
	g.rejection = reason
}

func (g *Guard) announceLocked() {
	if g.cluster != nil {
		_ = g.cluster.Announce(topic, claim{fingerprint: g.fingerprint, stage: g.stage}.announcement()) // it is short enough
	}
}

// Status returns what there is to see of the key.
func (g *Guard) Status() *status.Customers {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &status.Customers{Key: g.fingerprint}
	if g.rejection != nil {
		s.Refusal = g.rejection.Error()
	}
	for _, r := range g.rivals {
		s.OtherKeys = append(s.OtherKeys, r.fingerprint+" at "+r.holder)
	}
	return s
}
