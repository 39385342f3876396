package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/store"
	"cartd/internal/ops/restore"
)

func databaseCommand(environ []string) *cobra.Command {
	cmd := parentCommand("database", "Manage the nodes' database and ledger")
	cmd.AddCommand(acceptCommand(environ))
	return cmd
}

func acceptCommand(environ []string) *cobra.Command {
	var p storeConfig
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Accept an emptied database or an incomplete ledger without restoring it",
		Long: "After a database or a ledger has lost data, nodes return 503 for unknown carts or checkouts until cartd restore\n" +
			"has finished. This command declares that there will be no restore. Nodes then return 404, so storefronts forget those\n" +
			"carts, and shops release the payments of those checkouts. It applies to all nodes, whether or not they are running.\n\n" +
			"With --database-url, a separate ledger is accepted only if --ledger-url or its file is on the command line.\n" +
			"If the carts in --database-url are older than the ledger, the nodes also clear the lines that were sold since.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			named := cmd.Flags().Changed(ledgerURLFlag) || cmd.Flags().Changed(ledgerURLFileFlag)
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if err := checkAccept(p); err != nil {
				return usageError{err}
			}
			log := commandLogger(cmd)
			if p.databaseURL == "" {
				return acceptLedger(cmd, p, nil, acceptAndClear, log)
			}
			// A separate ledger is accepted only if --ledger-url is on the command line. Otherwise an operator who
			// accepts the loss of carts would also accept the loss of checkouts, just because CARTD_LEDGER_URL is set.
			if !named && p.target().HasSeparateLedger() {
				return acceptDatabase(cmd, p, onlyClear, log)
			}
			return acceptDatabase(cmd, p, acceptAndClear, log)
		},
	}
	cmd.Flags().StringVar(&p.databaseURL, databaseURLFlag, "", "PostgreSQL database: postgres://user:password@host:5432/database")
	cmd.Flags().StringVar(&p.ledgerURL, ledgerURLFlag, "", "PostgreSQL database of the ledger, if it is separate from the carts")
	cmd.Flags().StringVar(&p.dataDir, dataDirFlag, "", "directory that contains ledger.db, if there is no PostgreSQL database")
	p.urlFiles.flags(cmd.Flags())
	p.fsync.flags(cmd.Flags())
	return cmd
}

func checkAccept(p storeConfig) (err error) {
	if cmp.Or(p.databaseURL, p.ledgerURL, p.dataDir) == "" {
		return errors.New("database accept needs --database-url, --ledger-url or --data-dir")
	}
	if p.databaseURL != "" {
		err = checkDatabaseURL(p.databaseURL)
	}
	if err == nil && p.ledgerURL != "" {
		err = checkLedgerURL(p.ledgerURL)
	}
	return err
}

// ledgerAction says whether a ledger is accepted as complete before its sold lines are cleared from the carts.
type ledgerAction bool

const onlyClear, acceptAndClear ledgerAction = false, true

func acceptDatabase(cmd *cobra.Command, p storeConfig, action ledgerAction, log *slog.Logger) (err error) {
	db, name, err := p.target().OpenDatabase(cmd.Context(), log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	emptied, err := db.Accept(cmd.Context())
	if err != nil {
		return err
	}
	result := "is accepted; no data loss had been detected"
	if emptied {
		result = "is accepted without a restore; missing carts now return 404"
	}
	fmt.Fprintln(cmd.OutOrStdout(), name, result)
	return acceptLedger(cmd, p, db, action, log)
}

// acceptLedger opens the ledger and, depending on action, accepts it as complete. It then arranges for sold lines to be
// cleared from the store carts, which may be nil.
func acceptLedger(cmd *cobra.Command, p storeConfig, carts store.Store, action ledgerAction, log *slog.Logger) (err error) {
	var l *sqlledger.Ledger
	if p.databaseURL == "" && p.ledgerURL == "" {
		warnIfRetired(cmd.ErrOrStderr(), p.dataDir)
		l, err = sqlite.OpenExisting(cmd.Context(), p.dataDir)
	} else {
		l, err = p.target().OpenLedger(cmd.Context(), log) // an emptied database may have no ledger yet
	}
	if errors.Is(err, postgres.ErrNotMigrated) && p.ledgerURL == "" {
		return nil // the shop does not use checkout
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if action == acceptAndClear {
		incomplete, err := l.Accept(cmd.Context(), time.Now())
		switch {
		case err != nil:
			return err
		case incomplete:
			fmt.Fprintln(cmd.OutOrStdout(), "the ledger is accepted without a restore; missing checkouts now return 404")
		default:
			fmt.Fprintln(cmd.OutOrStdout(), "the ledger is accepted; no missing checkouts had been detected")
		}
	}
	return restore.ClearSold(cmd.Context(), carts, l, cmd.OutOrStdout(), log)
}
