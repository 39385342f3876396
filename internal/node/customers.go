package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"cartd/api"
	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/internal/jwtauth"
	"cartd/internal/node/customerkey"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// startupQueryTimeout bounds queries that run during startup but can be repeated later, so that a slow database does
// not delay the start.
const startupQueryTimeout = time.Second

var errNoCustomerKey = errors.New("this node has no --customer-key-file")

// customers holds what a node needs to serve logged-in customers: the customer key, a secret from which their cart ids
// are derived, and the verifier of their JWTs.
type customers struct {
	state    atomic.Pointer[keyState]
	verifier *jwtauth.Verifier // nil if the node accepts no JWTs
	own      *ownKey           // nil unless the node keeps its key in its database
}

// keyState is a node's customer key, or the reason that it has none.
type keyState struct {
	guard *customerkey.Guard
	err   error
}

func (c *customers) use(guard *customerkey.Guard) { c.state.Store(&keyState{guard: guard}) }
func (c *customers) reject(reason error)          { c.state.Store(&keyState{err: reason}) }

func (c *customers) key() (*rules.CustomerKey, error) {
	s := c.state.Load()
	if s.guard == nil {
		return nil, s.err
	}
	return s.guard.Key()
}

// keyDatabase returns the database in which the node keeps its own customer key, if it does.
func (n *Node) keyDatabase() (*postgres.Store, bool) {
	return n.database, n.database != nil && n.region == nil && n.config.Customers.Key == nil
}

// guardCustomerKey loads the customer key and announces it to the cluster. A missing or unreadable key does not fail
// the start, because guests can be served without it.
func (n *Node) guardCustomerKey() {
	key := n.config.Customers.Key
	_, inDatabase := n.keyDatabase()
	switch {
	case key != nil && n.region != nil:
		n.customers.use(customerkey.New(key, n.region, n.log))
	case key != nil:
		n.customers.use(customerkey.New(key, nil, n.log))
	case n.region != nil, inDatabase: // compareCustomerKey reads the database
		n.customers.reject(errNoCustomerKey)
	default:
		key, err := n.config.keyInDataDir()
		if err != nil {
			n.log.Warn("rejecting customer requests; fix the customer key file and restart the node", "why", err)
			n.customers.reject(err)
			return
		}
		n.customers.use(customerkey.New(key, nil, n.log))
	}
}

// compareCustomerKey checks the customer key against the store and against the other nodes' keys. The checks continue
// in the background.
func (n *Node) compareCustomerKey(ctx context.Context) {
	if db, ok := n.keyDatabase(); ok {
		n.keepKeyInDatabase(ctx, db)
		return
	}
	guard := n.customers.state.Load().guard
	if guard == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, startupQueryTimeout)
	defer cancel()
	settled := guard.Inspect(ctx, n.store)
	if !settled {
		n.background(func(ctx context.Context) { guard.KeepInspecting(ctx, n.store) })
	}
	if n.region != nil {
		n.background(func(ctx context.Context) { guard.Follow(ctx, n.service.UsedCustomerKey) })
	}
}

// verifyTokens configures the API to accept customers' JWTs, if the node has an identity provider.
func (n *Node) verifyTokens(o *api.Options) {
	c := n.config.Customers
	if !c.TakesTokens() {
		return
	}
	v := c.Verifier()
	if n.config.usesDataDir() {
		v.SaveKeysIn(n.config.DataDir)
	}
	n.customers.verifier = v
	n.background(func(ctx context.Context) { v.Run(ctx, n.log) })
	issuersOf := make(map[reload.TokenKeySource][]string) // a repeated --jwt-issuer shares its files
	for _, p := range c.Providers {
		if len(c.Providers) > 1 {
			n.log.Info("accepting customers' tokens", "issuer", p.Issuer, "id_prefix", p.IDPrefix)
		}
		for _, source := range p.Files {
			issuersOf[source] = append(issuersOf[source], p.Issuer)
		}
	}
	for source, issuers := range issuersOf {
		n.files[source.Flag] = reload.TokenKeys(source, v, issuers, n.log)
	}
	o.Verify = func(ctx context.Context, token string) (string, time.Time, error) {
		customer, until, err := v.Verify(ctx, token)
		if errors.Is(err, jwtauth.ErrNoKeys) {
			err = api.ErrNoKeys
		}
		return customer, until, err
	}
}

// status returns the state of the customer key and the JWT keys, or nil if the node is not configured to serve
// customers.
func (c *customers) status() (s *status.Customers) {
	switch key := c.state.Load(); {
	case key.guard != nil:
		s = key.guard.Status()
	case errors.Is(key.err, errNoCustomerKey):
		return nil
	default:
		s = &status.Customers{Refusal: key.err.Error()}
	}
	if c.verifier != nil {
		keys, err := c.verifier.Keys()
		s.Tokens = &status.Tokens{Keys: keys, FetchError: errorText(err)}
	}
	return s
}
