package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	pgledger "cartd/cart/checkout/postgres"
	"cartd/cart/postgres"
	"cartd/internal/base/pg"
	"cartd/migrations/additions"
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
	carts := migrationReport{url: url, subject: "the schema", schemas: []*additions.Schema{additions.Carts}}
	if url != "" {
		var err error
		carts.Migration, err = postgres.Migrate(cmd.Context(), url, pg.Options{Logger: log, URLFile: files.database})
		if err != nil {
			return err
		}
	}
	if url != "" && ledgerURL != "" {
		if err := carts.write(cmd, files.database); err != nil {
			return err
		}
	}

	o := pgledger.Options{URLFile: files.ofLedger(ledgerURL)}
	o.Logger = log
	m, err := pgledger.Migrate(cmd.Context(), cmp.Or(ledgerURL, url), o)
	if ledgerURL == "" { // the ledger gets a report of its own only if --ledger-url named it
		if err == nil {
			carts.schemas = append(carts.schemas, additions.Ledger)
		}
		return errors.Join(err, carts.write(cmd, files.database), checkClosed(carts.Migration, m))
	}
	if err != nil {
		return err
	}
	ledger := migrationReport{Migration: m, url: ledgerURL, subject: "the schema of the ledger", schemas: []*additions.Schema{additions.Ledger}}
	return errors.Join(ledger.write(cmd, o.URLFile), checkClosed(carts.Migration, m))
}

// checkClosed returns an error if a data API can still use the tables of the carts or the ledger. The log has the roles of each.
func checkClosed(carts, ledger additions.Migration) error {
	roles := cmp.Or(carts.OpenTo, ledger.OpenTo)
	if roles == "" {
		return nil
	}
	return fmt.Errorf("cartd's tables are still open to a data API (%s), because this role cannot revoke its privileges; "+
		"run cartd migrate as the tables' owner, and revoke any privileges that the API's roles inherit", roles)
}

// migrationReport describes one database after its migration.
type migrationReport struct {
	additions.Migration
	url     string
	subject string
	schemas []*additions.Schema
}

// write prints the version of the schema, the parts that are still missing, and how to add them.
func (r migrationReport) write(cmd *cobra.Command, urlFile string) error {
	address, err := pg.Address(r.url)
	if err != nil {
		return err
	}
	missing, err := r.missing(cmd.Context(), urlFile)
	if err != nil { // the migration itself has succeeded
		missing = fmt.Sprintf("  cannot check for missing parts: %v\n", err)
	}
	var outcome string
	switch {
	case r.From != r.To:
		outcome = fmt.Sprintf("went from version %d to %d", r.From, r.To)
	case missing == "":
		outcome = fmt.Sprintf("is up to date, at version %d", r.To)
	default:
		outcome = fmt.Sprintf("is at version %d", r.To)
	}
	if missing != "" && err == nil {
		outcome += ", but these parts are missing:"
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s %s\n%s", address, r.subject, outcome, missing)
	return err
}

// missing returns a line for each incomplete addition, followed by the remedies. It returns "" if the schemas are complete.
func (r migrationReport) missing(ctx context.Context, urlFile string) (string, error) {
	pool, err := pg.Open(r.url, pg.DBOptions{URLFile: urlFile, ReadOnly: true})
	if err != nil {
		return "", err
	}
	defer pool.Close()
	db := pool.Source().OpenDB()
	defer db.Close() //nolint:errcheck // only read

	var parts, remedies []string
	for _, s := range r.schemas {
		var facts string
		if err := db.QueryRowContext(ctx, s.SelectState()).Scan(&facts); err != nil {
			return "", err
		}
		state := s.ParseState(facts)
		for _, a := range s.Additions {
			names := state.Missing(a)
			if len(names) == 0 {
				continue
			}
			parts = append(parts, fmt.Sprintf("  %s, for %s\n", strings.Join(names, ", "), a.Feature()))
			if remedy := "To finish, " + state.Remedy(a) + ".\n"; !slices.Contains(remedies, remedy) {
				remedies = append(remedies, remedy)
			}
		}
	}
	return strings.Join(slices.Concat(parts, remedies), ""), nil
}
