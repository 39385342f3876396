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
	"cartd/cart/store"
	"cartd/gossip/replication"
	"cartd/internal/base/retry"
	"cartd/internal/keyfile"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

const reviewEvery = 100 * time.Millisecond

var errKeysUnannounced = errors.New("waiting for the other nodes to announce their customer keys")

// Cluster exchanges announcements with the other nodes of all regions.
type Cluster interface {
	topics.Cluster
	Announcements(topic string) (others []replication.Announcement, complete bool)
}

// Guard holds a customer key, and returns it only while the node may serve customers with it.
type Guard struct {
	key         *rules.CustomerKey
	fingerprint string
	cluster     Cluster // nil for a standalone node
	log         *slog.Logger
	serves      atomic.Bool
	searched    bool // Inspect has completed at least one search

	mu        sync.Mutex
	stage     stage
	foreign   bool // the store has customer carts, but none from this key
	rivals    []claim
	rejection error
}

// New returns a Guard for key and announces the key to the cluster, which is nil for a standalone node.
func New(key *rules.CustomerKey, cluster Cluster, log *slog.Logger) *Guard {
	g := &Guard{key: key, fingerprint: keyfile.CustomerFingerprint(key), cluster: cluster, log: log}
	g.announceLocked()
	return g
}

// Key returns the customer key, or an error if the node must not use it at the moment.
func (g *Guard) Key() (*rules.CustomerKey, error) {
	if !g.serves.Load() {
		if err := g.review(); err != nil {
			return nil, err
		}
	}
	return g.key, nil
}

// Follow periodically compares the key with the other nodes' announcements until ctx is done. The callback madeCarts
// reports whether this process has created carts with the key.
func (g *Guard) Follow(ctx context.Context, madeCarts func() bool) {
	ticker := time.NewTicker(reviewEvery)
	defer ticker.Stop()
	for {
		if madeCarts() {
			g.recordCarts(ownCarts)
		}
		_ = g.review() // review logs the error
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// cartsFound says which keys have created the customer carts that are known.
type cartsFound int

const (
	noCarts      cartsFound = iota
	foreignCarts            // only other keys
	ownCarts                // this key, at least
)

func (g *Guard) recordCarts(found cartsFound) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if found == ownCarts {
		g.stage = used
	}
	g.foreign = found == foreignCarts
}

// review decides whether the key may serve, and updates and announces its stage. It returns an error if the key must
// not be used.
func (g *Guard) review() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	own, complete := claim{fingerprint: g.fingerprint, stage: g.stage, nodes: 1}, true
	if g.cluster != nil {
		var others []replication.Announcement
		others, complete = g.cluster.Announcements(topics.CustomerKey.Name())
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
	if len(g.rivals) > 0 { // name the strongest rival, because the operator will install that key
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
		topics.CustomerKey.Announce(g.cluster, claim{fingerprint: g.fingerprint, stage: g.stage}.announcement(), g.log)
	}
}

// Status returns the key's fingerprint, the reason why it is rejected, if any, and the other keys that nodes announce.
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

const (
	cartsPerPage    = 32
	usualErasures   = 3 // erasures per customer to try after the first page; each costs one hash per cart
	maxInspectDelay = 10 * time.Second
)

// Inspect searches the store for a customer cart that was created with this key. It reports whether the question is
// settled, which means that it found such a cart or that the store has no customer carts. After one complete search
// without a match, later calls read only the newest page.
//
// Inspect must not be called concurrently.
func (g *Guard) Inspect(ctx context.Context, db store.Lister) bool {
	q := store.Query{Kind: rules.CustomerCart, NewestFirst: true, Limit: cartsPerPage}
	found := noCarts
	for erasures := rules.MaxErasures; ; erasures = usualErasures {
		page, next, err := db.List(ctx, q)
		if err != nil {
			return false // the store's status reports the error
		}
		if slices.ContainsFunc(page, func(c store.Listed) bool { return g.derived(c, erasures) }) {
			found = ownCarts
		} else if len(page) > 0 {
			found = foreignCarts
		}
		if len(page) > 0 || next == nil {
			g.recordCarts(found)
			_ = g.review() // review logs the error
		}
		stillForeign := found == foreignCarts && g.searched
		done := found == ownCarts || next == nil || stillForeign
		if done {
			g.searched = true
			return found != foreignCarts
		}
		q.After = next
	}
}

// derived reports whether the id of c was derived from this key. The id also depends on how often the customer was
// erased, so it tries every count from 0 to erasures.
func (g *Guard) derived(c store.Listed, erasures int) bool {
	customer, _ := rules.CustomerOf(c.State)
	for number := range erasures + 1 {
		if g.key.CartID(customer, rules.CurrencyOf(c.State), number) == c.ID {
			return true
		}
	}
	return false
}

// KeepInspecting calls [Guard.Inspect] with exponential backoff until it returns true or ctx is done.
func (g *Guard) KeepInspecting(ctx context.Context, db store.Lister) {
	backoff := retry.Backoff{Min: time.Second, Max: maxInspectDelay}
	for !g.Inspect(ctx, db) {
		if !retry.Sleep(ctx, backoff.Next()) {
			return
		}
	}
}
