package cli

import "github.com/spf13/cobra"

func cartsCommand(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "carts",
		Short: "List carts and explain their quantities",
		Args:  usageArgs(cobra.NoArgs),
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(cartsListCommand(environ), cartsShowCommand(environ))
	return cmd
}
