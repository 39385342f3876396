package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/internal/base/retry"
	"cartd/internal/keyfile"
	"cartd/internal/node/customerkey"
)

const (
	// A standalone node compares its customer key with the database's every ownKeyEvery, because a failover or a restore
	// can remove that. Until it has a key, and after any sign of such a loss, it tries every ownKeyRetry.
	ownKeyEvery = 10 * time.Second
	ownKeyRetry = time.Second
	// ownKeyTimeout bounds one comparison. The first one delays the start, because customers need its result.
	ownKeyTimeout = 5 * time.Second
	// ownKeyStopTimeout bounds the last comparison, which delays the shutdown.
	ownKeyStopTimeout = 2 * time.Second
)

// readOwnKey returns the customer key in the data directory, or nil if there is no such file.
func (c *Config) readOwnKey() (*rules.CustomerKey, error) {
	if !c.usesDataDir() {
		return nil, nil
	}
	key, err := keyfile.ReadCustomerKey(keyfile.OwnCustomerKey(c.DataDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read this node's customer key: %w", err)
	}
	return key, nil
}

// keyInDataDir returns the customer key of a standalone node with a local store, and creates it on first use. An
// unreadable key file is an error and is never replaced.
func (c *Config) keyInDataDir() (*rules.CustomerKey, error) {
	key, err := c.readOwnKey()
	if key != nil || err != nil {
		return key, err
	}
	key = customerkey.Generate()
	if err := keyfile.WriteCustomerKey(keyfile.OwnCustomerKey(c.DataDir), key); err != nil {
		return nil, fmt.Errorf("cannot create this node's customer key: %w", err)
	}
	return key, nil
}

// ownKey keeps a standalone node's customer key in its database, where the key outlives the node and reaches the other
// nodes. The data directory gets a copy, which an operator can pass as --customer-key-file; see docs/backup.md.
type ownKey struct {
	node    *Node
	db      *postgres.Store
	key     *rules.CustomerKey // in use, or nil
	filed   bool               // the data directory has a key file, or needs none
	fileErr error              // why that file is unreadable
	checked bool               // key needs no more comparisons with the stored carts
	failing bool

	savedIn atomic.Pointer[lossSigns] // as of the last comparison that succeeded; nil before that
}

// lossSigns change whenever the database may have lost commits.
type lossSigns struct {
	incarnation int64
	rewinds     int64
	emptied     bool
}

func (k *ownKey) lossSigns() lossSigns {
	return lossSigns{
		incarnation: k.db.Incarnation(),
		rewinds:     k.node.service.Stats().Rewinds,
		emptied:     k.db.Emptied(),
	}
}

// mayBeLost reports whether the database may have lost the key since it last had it. It is safe for concurrent use.
func (k *ownKey) mayBeLost() bool {
	saved := k.savedIn.Load()
	return saved != nil && *saved != k.lossSigns()
}

// keepKeyInDatabase sets the node's customer key from its data directory and db, and keeps db's copy in place.
func (n *Node) keepKeyInDatabase(ctx context.Context, db *postgres.Store) {
	k := &ownKey{node: n, db: db}
	n.customers.own = k
	key, err := n.config.readOwnKey()
	k.fileErr = err
	if err != nil {
		n.log.Warn("cannot read the customer key file; using the key in the database, if it has one; fix the file, but do not replace the key",
			"why", err)
	}
	k.filed = key != nil || err != nil || !n.config.usesDataDir()
	if key != nil {
		k.use(key)
	}
	k.agree(ctx)
	n.onStop(ownKeyStopTimeout, k.saveAtStop) // runs after k.run has returned
	n.background(k.run)
}

// run repeats the comparison until ctx is done.
func (k *ownKey) run(ctx context.Context) {
	last := time.Now()
	for retry.Sleep(ctx, ownKeyRetry) {
		urgent := k.savedIn.Load() == nil || k.mayBeLost()
		if urgent || time.Since(last) >= ownKeyEvery {
			k.agree(ctx)
			last = time.Now()
		}
	}
}

// saveAtStop saves the key if the database has lost it, because this node may have the only copy. A failure is only
// logged, since the database usually has the key.
func (k *ownKey) saveAtStop(ctx context.Context) error {
	if k.key == nil || k.db.Reachable() != nil {
		return nil
	}
	if _, err := customerkey.Agree(ctx, k.db, k.key); err != nil {
		k.node.log.Warn("cannot check that the database has this node's customer key", "error", err)
	}
	return nil
}

func (k *ownKey) use(key *rules.CustomerKey) {
	k.key, k.checked = key, false
	k.node.customers.use(customerkey.New(key, nil, k.node.log))
}

// agree switches to the key that the database's nodes agree on, and checks that key against the stored carts.
func (k *ownKey) agree(running context.Context) {
	ctx, cancel := context.WithTimeout(running, ownKeyTimeout)
	defer cancel()
	signs := k.lossSigns() // read first, so that a loss during the comparison causes another
	key, err := k.agreed(ctx)
	if err == nil {
		k.savedIn.Store(&signs)
	}
	inUse := err == nil && k.key != nil && *k.key == *key
	switch n := k.node; {
	case err == nil && !inUse:
		if k.key != nil {
			n.log.Warn("this node's customer key differs from the database's; using the database's",
				"own", keyfile.CustomerFingerprint(k.key), "database", keyfile.CustomerFingerprint(key))
		}
		k.use(key)
	case err == nil, running.Err() != nil:
	case k.key == nil:
		n.customers.reject(err)
		if !k.failing {
			n.log.Error("rejecting customer requests, because this node has no customer key", "why", err)
		}
	case !k.failing:
		n.log.Warn("cannot check that the database has this node's customer key; retrying", "error", err)
	}
	k.failing = err != nil
	if k.key == nil {
		return
	}
	k.writeFile()
	if !k.checked {
		k.checked = k.node.customers.state.Load().guard.Inspect(ctx, k.db)
	}
}

// agreed returns the key to use. It creates none beside an unreadable key file, which may have the real one.
func (k *ownKey) agreed(ctx context.Context) (*rules.CustomerKey, error) {
	if k.key != nil || k.fileErr == nil {
		return customerkey.Agree(ctx, k.db, k.key)
	}
	key, err := customerkey.Stored(ctx, k.db)
	if key == nil {
		return nil, errors.Join(k.fileErr, err)
	}
	return key, nil
}

func (k *ownKey) writeFile() {
	if k.filed {
		return
	}
	k.filed = true
	if err := keyfile.WriteCustomerKey(keyfile.OwnCustomerKey(k.node.config.DataDir), k.key); err != nil {
		k.node.log.Warn("cannot copy the customer key from the database to --data-dir; the node works without that copy, but check that the directory is writable",
			"error", err)
	}
}
