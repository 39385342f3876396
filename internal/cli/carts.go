package cli

import "github.com/spf13/cobra"

func cartsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("carts", "List carts and explain their quantities")
	cmd.AddCommand(cartsListCommand(environ), cartsShowCommand(environ))
	return cmd
}
