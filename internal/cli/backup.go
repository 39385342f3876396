package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/ops/restore"
)

func backupCommand(environ []string) *cobra.Command {
	var p storeConfig
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Copy the carts of a data directory to a file",
		Long: "Copy the carts of --data-dir to a file, as they are at one point in time. The node may be running; it is not\n" +
			"disturbed. The copy is checked before it gets its name, and nothing is overwritten. Carts in PostgreSQL are\n" +
			"backed up by pg_dump, or by archiving its log; see docs/backup.md.\n\n" +
			"The copy also has the ledger of the directory, and the customer key.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			switch {
			case cmd.Flags().Changed(databaseURLFlag):
				return usageError{errors.New("backup is for --data-dir; a PostgreSQL database is backed up by pg_dump, see docs/backup.md")}
			case p.dataDir == "":
				return usageError{errNoDataDir}
			}
			return backup(cmd, p, args[0])
		},
	}
	p.flags(cmd.Flags())
	cmd.Flags().StringVar(&p.customerKeyFile, customerKeyFlag, "", "customer key to include in the backup (default: the node's own, in --data-dir)")
	return cmd
}

func backup(cmd *cobra.Command, p storeConfig, file string) error {
	begin := time.Now()
	saved, err := restore.Backup(cmd.Context(), p.dataDir, p.customerKeyFile, file, newLogger(cmd.ErrOrStderr(), isTerminal(cmd.OutOrStdout())))
	if err != nil {
		return err
	}
	for _, id := range saved.Damaged {
		fmt.Fprintln(cmd.ErrOrStderr(), "damaged, in the store too:", id)
	}
	for _, id := range saved.Newer {
		fmt.Fprintln(cmd.ErrOrStderr(), "newer than this program, copied as it is:", id)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %d carts, %d bytes, checked, in %v\n", file, saved.Carts, saved.Bytes, sinceRounded(begin))
	return err
}

// sinceRounded returns the time since then as people read it.
func sinceRounded(begin time.Time) time.Duration { return time.Since(begin).Round(time.Millisecond) }
