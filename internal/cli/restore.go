package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"cartd/internal/base/fileutil"
	"cartd/internal/base/program"
	"cartd/internal/ops/restore"
)

func restoreCommand(environ []string) *cobra.Command {
	var p storeConfig
	cmd := &cobra.Command{
		Use:   "restore FILE|postgres://…",
		Short: "Join the carts and checkouts of a backup into a store",
		Long: "Join the carts of a backup, which is a file that cartd backup made or a PostgreSQL database, into the store of\n" +
			"--data-dir or --database-url. Nothing is overwritten: what the store has newer stays, and what was removed or\n" +
			"erased in either stays so. It can be repeated, and it moves a shop from one kind of store to the other.\n" +
			"A file cartd-unsaved-…, which a node left when it ended without its database, is joined the same way.\n" +
			"A database that was emptied counts as whole again when all of a backup is joined into it.\n\n" +
			"Checkouts are joined into the ledger. A data directory gets the backup's customer key, and customers' carts that\n" +
			"another key made are joined into the ids of that one, or of --customer-key-file.\n\n" +
			"Only the ledger is restored from a ledger.db, from a database without carts, and from the database of\n" +
			"--database-url itself, which moves its ledger to --ledger-url.\n\n" +
			"No node may run on the data directory meanwhile; on the database nodes may run. A password for the database that\n" +
			"is read is best given as PGPASSWORD or in ~/.pgpass: the list of processes shows it otherwise.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if err := p.check(cmd.Flags().Changed); err != nil {
				return usageError{err}
			}
			if cmd.Flags().Changed(ledgerURLFlag) {
				if err := checkLedgerURL(p.ledgerURL); err != nil {
					return usageError{err}
				}
			}
			if err := p.target().CheckSource(args[0]); err != nil {
				return usageError{err}
			}
			if p.databaseURL == "" {
				defer warnIfOwnedByRoot(cmd.ErrOrStderr(), p.dataDir)
			}
			log := newLogger(cmd.ErrOrStderr(), isTerminal(cmd.OutOrStdout()))
			return restore.Run(cmd.Context(), args[0], p.target(), cmd.OutOrStdout(), log)
		},
	}
	p.flags(cmd.Flags())
	p.fsync.flags(cmd.Flags())
	cmd.Flags().StringVar(&p.ledgerURL, ledgerURLFlag, "", "the ledger to restore checkouts into (default: the carts' store)")
	cmd.Flags().BoolVar(&p.ledgerOnly, "ledger-only", false, "restore only the ledger, even if the source has carts")
	program.NoVariable(cmd.Flags().Lookup("ledger-only"))
	cmd.Flags().StringVar(&p.customerKeyFile, customerKeyFlag, "", "the nodes' customer key; if the file is missing, the backup's key is written to it")
	return cmd
}

// warnOfRoot says so where root has restored into a directory that tells of no other owner.
func warnIfOwnedByRoot(w io.Writer, dir string) {
	if info, err := os.Stat(dir); err == nil && os.Geteuid() == 0 && fileutil.Owns(info) {
		fmt.Fprintln(w, dir, "belongs to root: if the node runs as another user, chown -R it")
	}
}
