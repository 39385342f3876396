package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	pgledger "cartd/cart/checkout/postgres"
	"cartd/cart/postgres"
)

func migrateCommand(environ []string) *cobra.Command {
	var url, ledgerURL string
	var files urlFiles
	cmd := &cobra.Command{
		Use:   "migrate",
		Short: "Update the schema of a PostgreSQL database",
		Long: "Update the schema of a PostgreSQL database. Nodes do this at startup, so you need this command only if their\n" +
			"database user may not change the schema. The ledger's tables are created in --ledger-url, or by default in\n" +
			"--database-url.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if url == "" && ledgerURL == "" {
				return usageError{errors.New("migrate needs --database-url or --ledger-url; cartd serve migrates a --data-dir automatically")}
			}
			if err := checkDatabaseURL(url); url != "" && err != nil {
				return usageError{err}
			}
			if err := checkLedgerURL(cmp.Or(ledgerURL, url)); err != nil {
				return usageError{err}
			}
			return migrate(cmd, url, ledgerURL, files)
		},
	}
	cmd.Flags().StringVar(&url, databaseURLFlag, "", "PostgreSQL database: postgres://user:password@host:5432/database")
	cmd.Flags().StringVar(&ledgerURL, ledgerURLFlag, "", "PostgreSQL database of the ledger (default: --database-url)")
	files.flags(cmd.Flags())
	return cmd
}

func migrate(cmd *cobra.Command, url, ledgerURL string, files urlFiles) error {
	log := commandLogger(cmd)
	if url != "" {
		m, err := postgres.Migrate(cmd.Context(), url, postgres.Options{Logger: log, URLFile: files.database})
		if err != nil {
			return err
		}
		if err := reportMigration(cmd.OutOrStdout(), url, "the schema", m); err != nil {
			return err
		}
	}
	o := pgledger.Options{URLFile: files.ofLedger(ledgerURL)}
	o.Logger = log
	m, err := pgledger.MigrateWith(cmd.Context(), cmp.Or(ledgerURL, url), o)
	if err != nil || ledgerURL == "" { // report the ledger only if --ledger-url named it
		return err
	}
	return reportMigration(cmd.OutOrStdout(), ledgerURL, "the schema of the ledger", m)
}

func reportMigration(w io.Writer, url, schema string, m postgres.Migration) error {
	address, err := postgres.Address(url)
	if err != nil {
		return err
	}
	if m.From == m.To {
		_, err = fmt.Fprintf(w, "%s: %s is up to date, at version %d\n", address, schema, m.To)
	} else {
		_, err = fmt.Fprintf(w, "%s: %s went from version %d to %d\n", address, schema, m.From, m.To)
	}
	return err
}
