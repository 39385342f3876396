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

var errUnheard = errors.New("the other nodes have not told their customer keys yet")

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

	mu       sync.Mutex
	standing standing
	foreign  bool // the store has carts of another key
	rivals   []claim
	refusal  error
}

// New announces a key.
func New(key *rules.CustomerKey, cluster Cluster, log *slog.Logger) *Guard {
	g := &Guard{key: key, fingerprint: keyfile.CustomerFingerprint(key), cluster: cluster, log: log}
	g.announce()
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
			g.witness(true, false)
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
func (g *Guard) witness(own, foreign bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if own {
		g.standing = used
	}
	g.foreign = foreign
}

// review decides anew, and returns why the key may not be used.
func (g *Guard) review() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	own, heard := claim{fingerprint: g.fingerprint, standing: g.standing, nodes: 1}, true
	if g.cluster != nil {
		var others []replication.Announcement
		others, heard = g.cluster.Announcements(topic)
		own, g.rivals = tally(own, others)
	}
	g.refuse(g.judge(own))
	switch {
	case own.standing == used:
		g.standing = used
	case g.refusal != nil:
		g.standing = given
	case heard, own.standing == serving:
		g.standing = serving
	}
	g.announce()
	g.serves.Store(g.refusal == nil && g.standing > given)
	if g.refusal == nil && g.standing == given {
		return errUnheard
	}
	return g.refusal
}

func (g *Guard) judge(own claim) error {
	if len(g.rivals) > 0 { // the strongest is named: an operator will fetch that key
		if err := own.yields(slices.MaxFunc(g.rivals, claim.compare)); err != nil {
			return err
		}
	}
	if g.foreign && own.standing != used {
		return fmt.Errorf("its customer key %s is not the one that made the customers' carts in the store", g.fingerprint)
	}
	return nil
}

func (g *Guard) refuse(why error) {
	switch {
	case why != nil && g.refusal == nil:
		g.log.Error("this node serves no customers", "why", why)
	case why == nil && g.refusal != nil:
		g.log.Info("this node serves customers again", "customer_key", g.fingerprint)
	}
	g.refusal = why
}

func (g *Guard) announce() {
	if g.cluster != nil {
		_ = g.cluster.Announce(topic, claim{fingerprint: g.fingerprint, standing: g.standing}.announcement()) // it is short enough
	}
}

// Status returns what there is to see of the key.
func (g *Guard) Status() *status.Customers {
	g.mu.Lock()
	defer g.mu.Unlock()
	z := &status.Customers{Key: g.fingerprint}
	if g.refusal != nil {
		z.Refusal = g.refusal.Error()
	}
	for _, r := range g.rivals {
		z.OtherKeys = append(z.OtherKeys, r.fingerprint+" at "+r.holder)
	}
	return z
}
