package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

func databaseCommand(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "database",
		Short: "Manage the nodes' PostgreSQL database",
		Args:  usageArgs(cobra.NoArgs),
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(acceptCommand(environ))
	return cmd
}

func acceptCommand(environ []string) *cobra.Command {
	var p storeConfig
	cmd := &cobra.Command{
		Use:   "accept",
		Short: "Accept an emptied database without restoring it",
		Long: "Nodes whose database was emptied answer 503 for carts that none of them has, until cartd restore has ended.\n" +
			"This says that no restore comes: they answer 404 from then on, and storefronts forget those carts. It is\n" +
			"noted in the database, for all nodes, whether they run or not.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if p.databaseURL == "" {
				return usageError{errors.New("database accept needs --database-url")}
			}
			if err := checkDatabaseURL(p.databaseURL); err != nil {
				return usageError{err}
			}
			return acceptDatabase(cmd, p)
		},
	}
	cmd.Flags().StringVar(&p.databaseURL, databaseURLFlag, "", "the database: postgres://user:password@host:5432/database")
	p.fsync.flags(cmd.Flags())
	return cmd
}

func acceptDatabase(cmd *cobra.Command, p storeConfig) (err error) {
	db, name, err := p.target().OpenDatabase(cmd.Context(), newLogger(cmd.ErrOrStderr(), isTerminal(cmd.OutOrStdout())))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	emptied, err := db.Accept(cmd.Context())
	if err != nil {
		return err
	}
	says := "is not known to be emptied, and is accepted as it is"
	if emptied {
		says = "is accepted as it is: carts that it lacks are answered 404"
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), name, says)
	return err
}
