package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/sqlite"
)

func vacuumCommand(environ []string) *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "vacuum",
		Short: "Remove all remnants of erased carts from a data directory",
		Long: "Rebuild the SQLite files of the carts and the ledger in --data-dir. This removes the remnants of erased and purged\n" +
			"data from their unused space, and shrinks them. Stop the node first. It is safe to interrupt the command.\n\n" +
			"It needs free space of the larger file's size in --data-dir, and as much in the temporary directory\n" +
			"(SQLITE_TMPDIR, TMPDIR or /var/tmp). For PostgreSQL, see docs/reference/privacy.md.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if dir == "" {
				return usageError{errNoDataDir}
			}
			warnOfDatabase(cmd.ErrOrStderr(), environ)
			return vacuum(cmd, dir)
		},
	}
	cmd.Flags().StringVar(&dir, dataDirFlag, defaultDataDir, "directory of the store")
	return cmd
}

func vacuum(cmd *cobra.Command, dir string) error {
	done, err := sqlite.Vacuum(cmd.Context(), dir, ledger.FileName)
	if errors.Is(err, sqlite.ErrInUse) {
		return fmt.Errorf("%w; stop the node first", err)
	}
	for _, v := range done {
		_, printErr := fmt.Fprintf(cmd.OutOrStdout(), "%s: rebuilt, %d bytes (was %d)\n", v.File, v.After, v.Before)
		err = errors.Join(err, printErr)
	}
	return err
}
