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
	"cartd/cart/sqlite"
	"cartd/internal/base/fileutil"
	"cartd/internal/base/pg"
)

// HasLedger reports whether the node has a ledger. It has one if LedgerURL is set, or if all nodes share its store. The
// latter is true for a standalone node, and for a single region with a database.
func (c *Config) HasLedger() bool {
	oneDatabase := c.DatabaseURL != "" && c.Cluster.WANListen == ""
	return c.Checkout.LedgerURL != "" || c.Cluster.Keys == nil || oneDatabase
}

// ledgerURL returns the URL of the ledger's database, or "" if the ledger is a file.
func (c *Config) ledgerURL() string { return cmp.Or(c.Checkout.LedgerURL, c.DatabaseURL) }

// openLedger opens the node's ledger, if it has one. An unreachable or damaged ledger does not fail the start, because
// carts work without it.
func (n *Node) openLedger(ctx context.Context) (err error) {
	c, s := &n.config, &n.sales
	if c.Hooks.Ledger != nil || !c.HasLedger() {
		return nil
	}
	o := sqlledger.Options{Logger: n.log, Webhooks: c.Checkout.WebhookURL != "", Audited: true}
	if url := c.ledgerURL(); url != "" {
		err = n.connectLedger(ctx, url, o)
		n.warnOfOldLedger()
	} else {
		s.location = filepath.Join(c.DataDir, fileledger.FileName)
		s.ledger, err = n.openLedgerFile(ctx, o)
	}
	if err != nil {
		return err
	}
	n.onStop(stopTimeout, func(context.Context) error { return errors.Join(s.file.Check(), s.ledger.Close(), s.file.Close()) })
	return nil
}

// checkLedgerFile fails the node if the ledger's file has been deleted, because further orders would be lost with it.
func (n *Node) checkLedgerFile() {
	if err := n.sales.file.Check(); err != nil {
		n.abort(err)
	}
}

// openLedgerFile opens the SQLite ledger in the data directory. If the file cannot be opened, it returns a ledger that
// fails every call. The file is neither replaced nor retried, because it may be the only record of the shop's sales. It
// returns an error only if ctx is done or the schema is from a newer release.
func (n *Node) openLedgerFile(ctx context.Context, o sqlledger.Options) (*sqlledger.Ledger, error) {
	l, err := fileledger.Open(ctx, n.config.DataDir, o)
	if err == nil {
		n.sales.file = fileutil.WatchDeletion(n.sales.location)
		return l, nil
	}
	if ctx.Err() != nil || errors.Is(err, sqlite.ErrNewerSchema) {
		return nil, err
	}

	n.log.Error("cannot open the ledger, so checkout is unavailable; repair or restore the file, and restart the node", "error", err)
	n.sales.openErr = err
	return sqlledger.New(unopenedLedger{err}, o, nil), nil
}

// unopenedLedger stands in for a ledger file that could not be opened, and fails every transaction. Running without any
// ledger would be wrong: an erasure would then succeed and leave the customer's data in the file.
type unopenedLedger struct{ err error }

func (u unopenedLedger) Run(context.Context, sqlledger.Transaction) error          { return u.err }
func (u unopenedLedger) RunConfirmed(context.Context, sqlledger.Transaction) error { return u.err }
func (u unopenedLedger) ID() (string, error)                                       { return "", u.err }
func (unopenedLedger) Close() error                                                { return nil }

func (n *Node) connectLedger(ctx context.Context, url string, common sqlledger.Options) (err error) {
	s := &n.sales
	s.location, err = pg.Address(url)
	if err != nil {
		return err
	}
	o := pgledger.Options{Options: common, Lazy: true, FsyncElsewhere: n.config.FsyncElsewhere, Lag: n.config.DatabaseLag}
	o.Timeout = n.config.Checkout.LedgerTimeout
	o.URLFile = n.config.Checkout.LedgerURLFile
	if n.config.Checkout.LedgerURL == "" {
		o.URLFile = n.config.DatabaseURLFile
	}
	if n.config.usesDataDir() {
		o.RetainDir = n.config.DataDir
		o.TimelineFile = filepath.Join(n.config.DataDir, ledgerTimelineFile)
	}
	o.CustomerKey = n.config.Customers.Key
	if o.CustomerKey == nil { // saved sales are reinserted before the node has compared its key with the database's
		o.CustomerKey, _ = n.config.readOwnKey() // a standalone node logs the error when it loads its key
	}
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer))
	}

	s.shared, err = pgledger.Open(ctx, url, o)
	if err != nil {
		return err
	}
	s.ledger = s.shared.Ledger
	return nil
}

// neverSetUp reports whether the ledger error err only means that the shop does not use checkout. That is the case if
// neither a ledger nor webhooks are configured, and the node may not create the ledger's tables in the carts' database.
func (c *Config) neverSetUp(err error) bool {
	return c.Checkout.LedgerURL == "" && c.Checkout.WebhookURL == "" && errors.Is(err, pgledger.ErrNotMigrated)
}
