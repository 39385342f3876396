package cli

import "github.com/spf13/cobra"

func checkoutsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("checkouts", "List, show and erase checkouts")
	cmd.AddCommand(checkoutsListCommand(environ), checkoutsShowCommand(environ), checkoutsEraseCommand(environ))
	return cmd
}
