package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"cartd/cart/rules"
	"cartd/internal/base/program"
)

func customersCommand(environ []string) *cobra.Command {
	cmd := parentCommand("customers", "Export or erase a customer's data")
	const idHelp = "ID is the sub claim of the customer's tokens, or the Cart-Customer header that the back end sends. If it starts with\n" +
		"a dash, put -- before it."
	oneCustomer := usageArgs(cobra.MatchAll(cobra.ExactArgs(1), func(_ *cobra.Command, args []string) error {
		return checkCustomerID(args[0])
	}))
	var e customerEraser
	erase := eraseCommand(environ, &cobra.Command{
		Use:   "erase ID",
		Short: "Permanently erase a customer in all regions",
		Long: "Erase a customer's carts, the guest carts that were merged into them, and the customer's data in checkouts. This\n" +
			"cannot be undone. An unreachable region applies the erasure when it reconnects. If it was not confirmed, run the\n" +
			"command again.\n\n" +
			"The command first lists data that may be another person's, which it leaves alone, and warns of pending payments\n" +
			"and of paid orders whose webhook is undelivered. It does not ask for confirmation, so use --dry-run to see this\n" +
			"before you erase.\n\n" +
			"If the id was merged into another, the command names that id. Erase it too, because it has copies of the details.\n\n" + idHelp,
		Args: oneCustomer,
	}, e.erase)
	erase.Flags().BoolVar(&e.dryRun, "dry-run", false, "only show what would be erased")
	program.NoVariable(erase.Flags().Lookup("dry-run"))
	cmd.AddCommand(apiCommand(environ, &cobra.Command{
		Use:   "export ID",
		Short: "Print all of a customer's data as JSON",
		Long:  "Print a customer's carts, the guest carts that were merged into them, and the customer's checkouts as JSON.\n\n" + idHelp,
		Args:  oneCustomer,
	}, exportCustomer), erase)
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
	out := &heldOutput{to: cmd.OutOrStdout()}
	data, err := c.readExport(cmd.Context(), customerPath(args[0]), out)
	if err != nil {
		return err
	}
	warnOfLaterIDs(cmd.ErrOrStderr(), data.header)
	warnOfUncertain(cmd.ErrOrStderr(), data.UncertainCheckoutIDs, data.UncertainCartIDs)
	return out.flush()
}

// customerEraser holds the flags of cartd customers erase.
type customerEraser struct{ dryRun bool }

// customerPreview is what an erasure needs of the export before it.
type customerPreview struct {
	header      http.Header
	withOptions []string // the checkouts that have line options
}

// preview shows what the erasure leaves alone or endangers. It asks no question, because a script may inherit a terminal. It
// fails only in a dry run, because data that cannot be exported must still be erased.
func (e *customerEraser) preview(cmd *cobra.Command, c *apiClient, id string) (customerPreview, error) {
	data, err := c.readExport(cmd.Context(), customerPath(id), nil)
	if err != nil && !e.dryRun {
		fmt.Fprintln(cmd.ErrOrStderr(), "cannot check for undelivered orders:", err)
		return customerPreview{withOptions: []string{"the node's log of this erasure has the ids"}}, nil
	}
	if err == nil && e.dryRun {
		err = printMatches(cmd.OutOrStdout(), &data.GuestExport)
	}
	if err != nil {
		return customerPreview{}, err
	}
	warnOfUncertain(cmd.ErrOrStderr(), data.UncertainCheckoutIDs, data.UncertainCartIDs)
	warnOfUndelivered(cmd.ErrOrStderr(), data.UndeliveredCheckoutIDs)
	warnOfPendingPayments(cmd.ErrOrStderr(), data.Checkouts)
	warnOfLaterIDs(cmd.ErrOrStderr(), data.header)
	return customerPreview{data.header, idsWithOptions(data.Checkouts...)}, nil
}

func (e *customerEraser) erase(cmd *cobra.Command, c *apiClient, id, query string) error {
	previewed, err := e.preview(cmd, c, id)
	if err != nil || e.dryRun {
		return err
	}
	response, err := c.exchange(cmd.Context(), http.MethodDelete, customerPath(id)+query, http.StatusNoContent)
	if err != nil {
		return fmt.Errorf("the erasure was not confirmed: %w", err)
	}
	if response.header.Get(mergedIntoHeader) != previewed.header.Get(mergedIntoHeader) {
		warnOfLaterIDs(cmd.ErrOrStderr(), response.header)
	}
	optionsErr := reportOptions(cmd.ErrOrStderr(), query, response.header, previewed.withOptions)
	uncertain := response.header.Get("Cart-Uncertain")
	switch {
	case optionsErr != nil:
		return optionsErr
	case uncertain != "":
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is erased, except for what may be another person's: %s\n", printable(id), printable(uncertain))
		return err
	case response.header.Get("Cart-Erasure") == "nothing-found":
		fmt.Fprintln(cmd.ErrOrStderr(), "no cart or checkout was found; unless the customer was erased before, check the id")
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is erased\n", printable(id))
	return err
}
