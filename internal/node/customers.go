package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
	"cartd/internal/node/customerkey"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// firstLook bounds how long a start waits for what it can also find out later.
const startupQueryTimeout = time.Second

var errNoCustomerKey = errors.New("this node has no --customer-key-file")

// customers is what a node knows customers and their carts by.
type customers struct {
	guard    *customerkey.Guard // nil where there is no key
	keyErr   error              // why
	verifier *jwtauth.Verifier  // nil where no token is taken
	remote   *jwtauth.Remote    // nil where its keys are not fetched
}

func (c *customers) key() (*rules.CustomerKey, error) {
	if c.guard == nil {
		return nil, c.keyErr
	}
	return c.guard.Key()
}

// guardCustomerKey finds the key and announces it. Guests are served whatever is wrong with it.
func (n *Node) guardCustomerKey() {
	key, err := n.config.customerKey()
	switch {
	case err != nil:
		if n.customers.keyErr = err; !errors.Is(err, errNoCustomerKey) {
			n.log.Warn("rejecting customer requests; fix the customer key file and restart the node", "why", err)
		}
	case n.region == nil:
		n.customers.guard = customerkey.New(key, nil, n.log)
	default:
		n.customers.guard = customerkey.New(key, n.region, n.log)
	}
}

// customerKey returns the one that was given, or else that of a node that is alone. A file that cannot be read is never replaced.
func (c *Config) customerKey() (*rules.CustomerKey, error) {
	switch {
	case c.Customers.Key != nil:
		return c.Customers.Key, nil
	case !c.HasCustomerKey():
		return nil, errNoCustomerKey
	}
	file := keyfile.OwnCustomerKey(c.DataDir)
	key, err := keyfile.ReadCustomerKey(file)
	if errors.Is(err, fs.ErrNotExist) {
		key = new(rules.CustomerKey)
		rand.Read(key[:])
		err = keyfile.WriteCustomerKey(file, key)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read or create this node's customer key: %w", err)
	}
	return key, nil
}

// compareCustomerKey holds the key against the store, and against those of the other nodes.
func (n *Node) compareCustomerKey(ctx context.Context) {
	guard := n.customers.guard
	if guard == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, startupQueryTimeout)
	defer cancel()
	if store, ok := n.store.(cart.Lister); ok && !guard.Inspect(ctx, store) {
		n.background(func(ctx context.Context) { guard.KeepInspecting(ctx, store) })
	}
	if n.region != nil {
		n.background(func(ctx context.Context) { guard.Follow(ctx, n.service.UsedCustomerKey) })
	}
}

// verifyTokens has the API take customers' tokens, where there are keys for them.
func (n *Node) verifyTokens(o *api.Options) {
	c := n.config.Customers
	if !c.TakesTokens() {
		return
	}
	v := jwtauth.New(c.Tokens)
	n.customers.verifier = v
	if c.KeysURL != "" {
		n.customers.remote = v.Follow(c.KeysURL, n.log)
		n.background(n.customers.remote.Run)
	} else if c.KeysFrom.File != "" {
		n.files[c.KeysFrom.Flag()] = reload.TokenKeys(c.KeysFrom, v, n.log)
	}
	o.Verify = func(ctx context.Context, token string) (string, time.Time, error) {
		customer, until, err := v.Verify(ctx, token)
		if errors.Is(err, jwtauth.ErrNoKeys) {
			err = api.ErrNoKeys
		}
		return customer, until, err
	}
}

// status returns nil for a node that is not meant to serve customers.
func (c *customers) status() (s *status.Customers) {
	switch {
	case c.guard != nil:
		s = c.guard.Status()
	case errors.Is(c.keyErr, errNoCustomerKey):
		return nil
	default:
		s = &status.Customers{Refusal: c.keyErr.Error()}
	}
	if c.verifier != nil {
		s.Tokens = &status.Tokens{Keys: c.verifier.Keys()}
	}
	if c.remote != nil {
		s.Tokens.FetchError = errorText(c.remote.Err())
	}
	return s
}
