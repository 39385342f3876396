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
	cmd := parentCommand("customers", "Export or erase a customer's data")
	const idHelp = "ID is the sub claim of the customer's tokens, or the Cart-Customer header that the back end sends. If it starts with\n" +
		"a dash, put -- before it."
	oneCustomer := usageArgs(cobra.MatchAll(cobra.ExactArgs(1), func(_ *cobra.Command, args []string) error {
		return checkCustomerID(args[0])
	}))
	cmd.AddCommand(apiCommand(environ, &cobra.Command{
		Use:   "export ID",
		Short: "Print all of a customer's data as JSON",
		Long:  "Print a customer's carts, the guest carts that were merged into them, and the customer's checkouts as JSON.\n\n" + idHelp,
		Args:  oneCustomer,
	}, exportCustomer), eraseCommand(environ, &cobra.Command{
		Use:   "erase ID",
		Short: "Permanently erase a customer in all regions",
		Long: "Erase a customer's carts, the guest carts that were merged into them, and the customer's data in checkouts. This\n" +
			"cannot be undone. An unreachable region applies the erasure when it reconnects. If the command exits with 1, run\n" +
			"it again.\n\n" + idHelp,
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

// eraseCommand is like apiCommand, and adds --erase-options. It passes do the query string for that flag.
func eraseCommand(environ []string, cmd *cobra.Command, do func(cmd *cobra.Command, c *apiClient, id, query string) error) *cobra.Command {
	options := cmd.Flags().Bool("erase-options", false, "also remove line options, such as engravings, from closed checkouts")
	return apiCommand(environ, cmd, func(cmd *cobra.Command, c *apiClient, args []string) error {
		if *options {
			return do(cmd, c, args[0], "?erase_options=true")
		}
		return do(cmd, c, args[0], "")
	})
}

func eraseCustomer(cmd *cobra.Command, c *apiClient, id, query string) error {
	response, err := c.exchange(cmd.Context(), http.MethodDelete, customerPath(id)+query, http.StatusNoContent)
	if err != nil {
		return fmt.Errorf("the erasure was not confirmed: %w", err)
	}
	switch effect := response.header.Get("Cart-Erasure"); {
	case effect == "" && query != "":
		return errors.New("the customer is erased, but the node's release is too old for --erase-options; " +
			"use cartd checkouts erase after the upgrade")
	case effect == "nothing-found":
		fmt.Fprintln(cmd.ErrOrStderr(), "no cart or checkout was found; unless the customer was erased before, check the id")
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is erased\n", printable(id))
	return err
}
