package cli

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"cartd/cart/rules"
	"cartd/internal/node/reload"
)

func checkCommand(environ []string) *cobra.Command {
	var c config
	var shop shopCheck
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Validate the settings of serve, their files and the shop's endpoints",
		Long: "Validate the flags and variables of serve, and read the files that they name. Exit with 0 if they are valid, or with\n" +
			"2 and the error that serve would print.\n\n" +
			"Then send one sample request each to --" + catalogURLFlag + " and --" + quoteURLFlag + ", if they are set, " +
			"and print the results. Exit with 1\n" +
			"if a response is missing or invalid. Before starting a node, use --offline: a node runs well without the shop.\n\n" +
			"This command opens no port or store and changes nothing, so it can run beside a node with the same settings. It does\n" +
			"not check that ports are free, that the store is writable or that other nodes respond.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}
			if source := c.access.catalog.source(); source.File != "" {
				log := commandLogger(cmd)
				if _, err := reload.Catalog(source, new(atomic.Pointer[rules.Catalogue]), log); err != nil {
					return usageError{err}
				}
			}
			if err := c.checkDataDir(); err != nil {
				return usageError{err}
			}
			if err := shop.run(cmd.Context(), cmd.OutOrStdout(), c.node()); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return err
		},
	}
	c.addTo(cmd)
	shop.flags(cmd.Flags())
	return cmd
}

// checkDataDir returns an error if the SQLite store's directory cannot be created because the path, or one of its
// parents, is a file. The error has the same text as the one that serve would get from the store.
func (c *config) checkDataDir() error {
	info, err := os.Stat(c.dataDir)
	isFile := err == nil && !info.IsDir()
	blocked := isFile || errors.Is(err, syscall.ENOTDIR)
	if !blocked || c.databaseURL != "" {
		return nil
	}
	return fmt.Errorf("sqlite: open %s: %w", c.dataDir, os.MkdirAll(c.dataDir, 0o700)) // MkdirAll must fail here, and names the file
}
