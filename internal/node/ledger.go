package node

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/exaring/otelpgx"

	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
)

// HasLedger reports whether a node is given one, or has a store that all who sell share.
func (c *Config) HasLedger() bool {
	return c.Checkout.LedgerURL != "" || c.Cluster.Keys == nil || c.DatabaseURL != "" && c.Cluster.WANListen == ""
}

// openLedger opens that of the node, if it has one. One that is away or damaged hinders no start: carts do not wait for it.
func (n *Node) openLedger(ctx context.Context) (err error) {
	c, s := &n.config, &n.sales
	if c.Hooks.Ledger != nil || !c.HasLedger() {
		return nil
	}
	o := sqlledger.Options{Logger: n.log, Webhooks: c.Checkout.WebhookURL != "", Audited: true}
	if url := cmp.Or(c.Checkout.LedgerURL, c.DatabaseURL); url != "" {
		s.ledger, s.location, err = n.connectLedger(ctx, url, o)
	} else {
		s.location = filepath.Join(c.DataDir, fileledger.FileName)
		s.ledger, err = n.openLedgerFile(ctx, o)
	}
	if err != nil {
		return err
	}
	n.onStop(stopTimeout, func(context.Context) error { return s.ledger.Close() })
	return nil
}

// openLedgerFile never replaces a file that cannot be opened, nor tries it again: it may be all there is of the sales.
func (n *Node) openLedgerFile(ctx context.Context, o sqlledger.Options) (*sqlledger.Ledger, error) {
	l, err := fileledger.Open(ctx, n.config.DataDir, o)
	if err == nil || ctx.Err() != nil || errors.Is(err, sqlite.ErrNewerSchema) {
		return l, err
	}
	n.log.Error("cannot open the ledger, so checkout is unavailable; repair or restore the file, and restart the node", "error", err)
	n.sales.openErr = err
	return sqlledger.New(unopenedLedger{err}, o, nil), nil
}

// unopenedLedger refuses everything. With no ledger at all, an erasure would succeed and leave the customer in the file.
type unopenedLedger struct{ err error }

func (u unopenedLedger) Run(context.Context, sqlledger.Transaction) error { return u.err }
func (u unopenedLedger) ID() (string, error)                              { return "", u.err }
func (unopenedLedger) Close() error                                       { return nil }

func (n *Node) connectLedger(ctx context.Context, url string, common sqlledger.Options) (l *sqlledger.Ledger, at string, err error) {
	if at, err = postgres.Address(url); err != nil {
		return nil, "", err
	}
	o := pgledger.Options{Options: common, Lazy: true, FsyncElsewhere: n.config.FsyncElsewhere, Lag: n.config.DatabaseLag}
	o.Timeout = n.config.Checkout.LedgerTimeout
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer))
	}
	l, err = pgledger.Open(ctx, url, o)
	return l, at, err
}

// neverSetUp reports whether an error says no more than that a shop has no checkout: nobody asked for a ledger, and the node may
// not make one in the database of its carts.
func (c *Config) neverSetUp(err error) bool {
	return c.Checkout.LedgerURL == "" && c.Checkout.WebhookURL == "" && errors.Is(err, pgledger.ErrNotMigrated)
}
