package node

import (
	"context"
	"fmt"

	"github.com/exaring/otelpgx"

	"cartd/cart/postgres"
	"cartd/cart/sqlite"
)

func (n *Node) openStore(ctx context.Context) (err error) {
	c := n.config
	if c.DatabaseURL == "" {
		n.storeLocation = c.DataDir
		// Only a store that was opened goes into the interface: nil in there would not be nil.
		s, err := sqlite.Open(ctx, c.DataDir, sqlite.Options{Logger: n.log, Replicated: c.Cluster.Keys != nil})
		if err == nil {
			n.store = s
		}
		return err
	}
	if n.storeLocation, err = postgres.Address(c.DatabaseURL); err != nil {
		return err
	}
	// The nodes of a cluster hold writes without the database, from the start.
	o := postgres.Options{Logger: n.log, Lazy: c.Cluster.Keys != nil, FsyncElsewhere: c.FsyncElsewhere}
	o.Replicated, o.Landmarks = c.Cluster.Keys != nil, n.savedDatabaseFingerprint()
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer))
	}
	s, err := postgres.Open(ctx, c.DatabaseURL, o)
	if err == nil {
		n.store = s
	}
	return err
}

// unreachable returns why the database cannot be reached at present, or nil.
func (n *Node) databaseErr() error {
	if s, ok := n.store.(*postgres.Store); ok {
		return s.Reachable()
	}
	return nil
}

// failing is a store that writes behind the commits too, where no request is told of a failure.
type backgroundWriter interface {
	Failed() <-chan struct{}
	Err() error
}

var _ backgroundWriter = (*sqlite.Store)(nil)

func storeFailed(err error) error {
	return fmt.Errorf("the store failed, so the node no longer acknowledges writes and those in progress may be lost; "+
		"check the disk or the database, and restart the node: %w", err)
}
