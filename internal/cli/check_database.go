package cli

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"time"

	"cartd/internal/base/pg"
	"cartd/internal/node"
	"cartd/migrations/additions"
)

const (
	// checkConnectTimeout bounds the login to one server. It is longer than a node's, because the check tries only once.
	checkConnectTimeout = 5 * time.Second
	// checkReadTimeout bounds the queries of one database or ledger.
	checkReadTimeout = 10 * time.Second
)

// checkedDatabase is a PostgreSQL database in a node's settings.
type checkedDatabase struct {
	flag, url string
	schemas   []*additions.Schema // the tables that it may have
}

func databasesOf(c node.Config) (all []checkedDatabase) {
	if c.DatabaseURL != "" {
		schemas := []*additions.Schema{additions.Carts}
		if c.HasLedger() && c.Checkout.LedgerURL == "" {
			schemas = append(schemas, additions.Ledger)
		}
		all = append(all, checkedDatabase{databaseURLFlag, c.DatabaseURL, schemas})
	}
	if c.Checkout.LedgerURL != "" {
		all = append(all, checkedDatabase{ledgerURLFlag, c.Checkout.LedgerURL, []*additions.Schema{additions.Ledger}})
	}
	return all
}

// checkStores prints notes about the databases and the ledger. It returns an error only if a node would fail because of a
// server's TLS or search path, since a node may start while its database is down.
func (s *shopCheck) checkStores(ctx context.Context, w io.Writer, c node.Config) error {
	if s.offline {
		for _, d := range databasesOf(c) {
			d.noteImplicitTLS(w)
		}
		return nil
	}

	ledgerURL := cmp.Or(c.Checkout.LedgerURL, c.DatabaseURL)
	canReadLedger := c.HasLedger()
	for _, d := range databasesOf(c) {
		reached, err := d.check(ctx, w)
		if err != nil {
			return err
		}
		if !reached && d.url == ledgerURL {
			canReadLedger = false
		}
	}
	if canReadLedger {
		if err := noteLedger(ctx, w, ledgerURL, c.DataDir, s.products.Load()); err != nil {
			fmt.Fprintln(w, "not tested: the ledger's checkouts, which cannot be read:", err)
		}
	}
	return nil
}

// check connects to the database, and prints notes about it. It reports whether any server accepted the login.
func (d checkedDatabase) check(ctx context.Context, w io.Writer) (reached bool, _ error) {
	source, err := pg.NewSource(d.url, pg.Options{ReadOnly: true, ConnectTimeout: checkConnectTimeout})
	if err != nil {
		return false, fmt.Errorf("--%s: %w", d.flag, err)
	}

	trial := source.Try(ctx)
	if trial.Fatal {
		return false, fmt.Errorf("--%s: a node would not start or become ready: %w", d.flag, trial.Refused)
	}
	if trial.Refused != nil {
		fmt.Fprintf(w, "note: --%s has a server that a node could not use after a failover: %v\n", d.flag, trial.Refused)
	}
	if trial.Untested != nil {
		fmt.Fprintf(w, "not tested: --%s; check again once this is resolved: %v\n", d.flag, trial.Untested)
		d.noteImplicitTLS(w)
	}
	if !trial.Reached {
		return false, nil
	}

	ctx, cancel := context.WithTimeout(ctx, checkReadTimeout)
	defer cancel()
	db := source.OpenDB()
	defer db.Close() //nolint:errcheck // read-only

	for _, schema := range d.schemas {
		if err := schema.CheckNotHidden(ctx, db); errors.Is(err, additions.ErrHiddenTables) { // the notes below report other errors
			return true, fmt.Errorf("--%s: a node would not start: %w", d.flag, err)
		}
	}
	if err := cmp.Or(d.noteCommitLevel(ctx, w, db), d.noteDataAPI(ctx, w, db)); err != nil {
		fmt.Fprintf(w, "not tested: the settings and privileges in --%s, which cannot be read: %v\n", d.flag, source.Explain(err))
	}
	return true, nil
}

// noteImplicitTLS prints a note if the URL verifies its servers without asking for it. It is for servers that were not tested.
func (d checkedDatabase) noteImplicitTLS(w io.Writer) {
	if text := pg.DescribeImplicitTLS(d.url); text != "" {
		fmt.Fprintf(w, "note: --%s %s\n", d.flag, text)
	}
}

func (d checkedDatabase) noteCommitLevel(ctx context.Context, w io.Writer, db *sql.DB) error {
	var level sql.NullString
	if err := db.QueryRowContext(ctx, "SELECT current_setting('synchronous_commit', TRUE)").Scan(&level); err != nil {
		return err
	}
	if level.String == "off" {
		fmt.Fprintf(w, "note: --%s has synchronous_commit=off, but cartd's commits wait for the disk anyway, so that a crash loses none; "+
			"check that the disk keeps up with your peak load\n", d.flag)
	}
	return nil
}

func (d checkedDatabase) noteDataAPI(ctx context.Context, w io.Writer, db *sql.DB) error {
	for _, schema := range d.schemas {
		tables := "the carts' tables"
		if schema == additions.Ledger {
			tables = "the ledger's tables"
		}

		roles, lasting, err := schema.OpenToDataAPI(ctx, db)
		if err != nil {
			return err
		}
		if lasting != "" {
			fmt.Fprintf(w, "note: --%s exposes shoppers' data, because a data API can use %s as %s, and a node cannot revoke that; "+
				"run cartd migrate as the tables' owner, and revoke any privileges that these roles inherit\n", d.flag, tables, lasting)
		}
		if roles != lasting {
			fmt.Fprintf(w, "note: --%s lets a data API use %s as %s, and a node will revoke the grants when it starts; "+
				"if your shop reads the tables as such a role, first give them row security, or use another role\n", d.flag, tables, roles)
		}
	}
	return nil
}
