package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"cartd/cart/rules"
)

func customersCommand(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "customers",
		Short: "Export or erase a customer's data",
		Args:  usageArgs(cobra.NoArgs),
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	const idHelp = "ID is the sub claim of the customer's tokens, or the Cart-Customer header that the back end sends. If it starts with\na dash, put -- before it."
	oneCustomer := usageArgs(cobra.MatchAll(cobra.ExactArgs(1), func(_ *cobra.Command, args []string) error { return checkCustomerID(args[0]) }))
	cmd.AddCommand(apiCommand(environ, &cobra.Command{
		Use:   "export ID",
		Short: "Print all of a customer's data as JSON",
		Long:  "Print a customer's carts, the guest carts that were merged into them, and the customer's checkouts as JSON.\n\n" + idHelp,
		Args:  oneCustomer,
	}, exportCustomer), apiCommand(environ, &cobra.Command{
		Use:   "erase ID",
		Short: "Permanently erase a customer in all regions",
		Long: "Erase a customer's carts, the guest carts that were merged into them, and the customer's data in checkouts. This\n" +
			"cannot be undone. An unreachable region applies the erasure when it reconnects. If the command exits with 1, run\nit again.\n\n" + idHelp,
		Args: oneCustomer,
	}, eraseCustomer))
	return cmd
}

func checkCustomerID(id string) error {
	if invalid, ok := errors.AsType[*rules.Error](rules.CheckCustomer(id)); ok {
		return errors.New(invalid.Detail)
	}
	return nil
}

func customerPath(id string) string { return "/v1/customers/" + url.PathEscape(id) }

func exportCustomer(cmd *cobra.Command, c *apiClient, args []string) error {
	var export json.RawMessage
	if err := c.get(cmd.Context(), customerPath(args[0]), &export); err != nil {
		return err
	}
	return printJSON(cmd.OutOrStdout(), export, "  ")
}

func eraseCustomer(cmd *cobra.Command, c *apiClient, args []string) error {
	if _, err := c.call(cmd.Context(), http.MethodDelete, customerPath(args[0]), http.StatusNoContent); err != nil {
		return fmt.Errorf("the erasure was not confirmed: %w", err)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is erased\n", printable(args[0]))
	return err
}
