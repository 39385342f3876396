package main

import (
	"context"
	"fmt"

	"github.com/exaring/otelpgx"

	"cartd/cart/postgres"
	"cartd/cart/sqlite"
)

func (n *node) openStore(ctx context.Context) (err error) {
	c := n.config
	if c.databaseURL == "" {
		n.storedIn = c.dataDir
		// Only a store that was opened goes into the interface: nil in there would not be nil.
		s, err := sqlite.Open(ctx, c.dataDir, sqlite.Options{Logger: n.log, Replicated: c.cluster.keys != nil})
		if err == nil {
			n.store = s
		}
		return err
	}
	if n.storedIn, err = postgres.Address(c.databaseURL); err != nil {
		return err
	}
	// The nodes of a cluster hold writes without the database, from the start.
	o := postgres.Options{Logger: n.log, Lazy: c.cluster.keys != nil, FsyncElsewhere: c.fsync.elsewhere}
	o.Replicated, o.Landmarks = c.cluster.keys != nil, n.keptLandmarks()
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer))
	}
	s, err := postgres.Open(ctx, c.databaseURL, o)
	if err == nil {
		n.store = s
	}
	return err
}

// usesDataDir reports whether a node keeps anything there: beside a database, only where it was given one.
func (c *config) usesDataDir() bool { return c.databaseURL == "" || c.hasDataDir }

// unreachable returns why the database cannot be reached at present, or nil.
func (n *node) unreachable() error {
	if s, ok := n.store.(*postgres.Store); ok {
		return s.Reachable()
	}
	return nil
}

// failing is a store that writes behind the commits too, where no request is told of a failure.
type failing interface {
	Failed() <-chan struct{}
	Err() error
}

func storeFailed(err error) error {
	return fmt.Errorf("the store failed, and what it was asked to write may be lost: no write is acknowledged any more; "+
		"look after the disk or the database and start again: %w", err)
}
