package cli

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"cartd/cart"
	"cartd/internal/node/reload"
)

func checkCommand(environ []string) *cobra.Command {
	var c config
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check the settings of serve, and the files that they name",
		Long: "Check the flags and variables of serve, and read the files that they name: exit code 0, or 2 with what serve would say.\n\n" +
			"It listens nowhere, opens no store and changes nothing, so it can run beside a node with the same settings. Whether\n" +
			"ports are free, the store can be written and other nodes answer, only serve finds out.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}
			if source := c.access.catalog.source(); source.File != "" {
				log := newLogger(cmd.ErrOrStderr(), isTerminal(cmd.OutOrStdout()))
				if _, err := reload.Catalog(source, new(atomic.Pointer[cart.Catalogue]), log); err != nil {
					return usageError{err}
				}
			}
			if err := c.checkDataDir(); err != nil {
				return usageError{err}
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return err
		},
	}
	c.addTo(cmd)
	return cmd
}

// checkDataDir refuses a directory for the store that a file is in the way of, in the words of the store.
func (c *config) checkDataDir() error {
	info, err := os.Stat(c.dataDir)
	if blocked := errors.Is(err, syscall.ENOTDIR) || err == nil && !info.IsDir(); !blocked || c.databaseURL != "" {
		return nil
	}
	return fmt.Errorf("sqlite: open %s: %w", c.dataDir, os.MkdirAll(c.dataDir, 0o700)) // which can make nothing, and names the file
}
