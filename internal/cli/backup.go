package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/sqlite"
	"cartd/internal/base/program"
	"cartd/internal/ops/restore"
)

func backupCommand(environ []string) *cobra.Command {
	var p storeConfig
	var retired bool
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up a data directory to a file",
		Long: "Write a point-in-time copy of the carts in --data-dir to FILE. The node can keep running during the backup.\n" +
			"The copy is verified before it is renamed to FILE, and an existing file is never overwritten. To back up\n" +
			"PostgreSQL, use pg_dump or WAL archiving; see docs/backup.md.\n\n" +
			"The backup also includes the directory's ledger and the customer key.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			switch {
			case cmd.Flags().Changed(databaseURLFlag):
				return usageError{errors.New("backup supports only --data-dir; back up a PostgreSQL database with pg_dump, see docs/backup.md")}
			case p.dataDir == "":
				return usageError{errNoDataDir}
			case sqlite.Retired(p.dataDir) && !retired:
				return fmt.Errorf("the node in %s has moved to PostgreSQL, so the SQLite store there is out of date; "+
					"back up the database with pg_dump, see docs/backup.md; to copy the old store anyway, add --retired", p.dataDir)
			}
			return backup(cmd, p, args[0])
		},
	}
	p.flags(cmd.Flags())
	p.urlFiles.databaseFlag(cmd.Flags())
	p.customerKey.flags(cmd.Flags(), customerKeyFlag, "customer key to include in the backup (default: the node's own, in --data-dir)")
	cmd.Flags().BoolVar(&retired, "retired", false, "back up the store even though its node has moved to PostgreSQL")
	program.NoVariable(cmd.Flags().Lookup("retired"))
	return cmd
}

func backup(cmd *cobra.Command, p storeConfig, file string) error {
	begin := time.Now()
	from := p.target()
	var err error
	from.CustomerKey, err = p.inlineCustomerKey()
	if err != nil {
		return usageError{err}
	}
	saved, err := restore.Backup(cmd.Context(), from, file, commandLogger(cmd))
	if err != nil {
		return err
	}
	for _, id := range saved.Damaged {
		fmt.Fprintln(cmd.ErrOrStderr(), "cart is damaged in both the store and the backup:", id)
	}
	for _, id := range saved.Newer {
		fmt.Fprintln(cmd.ErrOrStderr(), "cart was written by a newer release and was copied unchanged:", id)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %d carts, %d bytes, checked, in %v\n", file, saved.Carts, saved.Bytes, sinceRounded(begin))
	return err
}

// sinceRounded returns the time elapsed since begin, rounded to milliseconds for display.
func sinceRounded(begin time.Time) time.Duration { return time.Since(begin).Round(time.Millisecond) }
