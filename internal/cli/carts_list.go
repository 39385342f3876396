package cli

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"cartd/api"
)

func cartsListCommand(environ []string) *cobra.Command {
	l := newListing("carts", printCartRow)
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "list",
		Short: "List carts, least recently updated first",
		Long: "List the carts of the node's region, least recently updated first. A cart that is updated during the listing may\n" +
			"appear twice.\n\n" +
			timeFilterHelp,
		Example: "  cartd carts list --state active --updated-before 24h\n  cartd carts list --customer-id 4711 --json",
		Args:    usageArgs(cobra.NoArgs),
	}, l.print)
	f := cmd.Flags()
	l.filter(f, "customer-id", "only carts of the customer with this `id`", parseCustomerID)
	l.filter(f, "state", "only carts in this `state`: "+cartStates, parseCartState)
	l.filter(f, "updated-before", "only carts last updated before this `time`", parseTimeFilter)
	l.filter(f, "updated-after", "only carts last updated after this `time`", parseTimeFilter)
	f.UintVar(&l.limit, "limit", 0, "stop after this many carts; 0 for all")
	f.BoolVar(&l.json, "json", false, "print each cart in full, as a line of JSON")
	return cmd
}

const cartStates = "active, merged or expired"

func parseCartState(text string) (string, error) {
	switch api.CartState(text) {
	case api.CartStateActive, api.CartStateMerged, api.CartStateExpired:
		return text, nil
	}
	return "", errors.New("must be " + cartStates)
}

// printCartRow prints one cart as a table row, preceded by the header if first is set.
func printCartRow(w io.Writer, c *api.Cart, first bool) error {
	const row = "%-22s  %-7s  %-19s  %5v  %5v  %14s  %s\n"
	if first {
		fmt.Fprintf(w, row, "CART", "STATE", "UPDATED (UTC)", "LINES", "UNITS", "SUBTOTAL", "CUSTOMER")
	}
	_, err := fmt.Fprintf(w, row, c.ID, c.State, c.UpdatedAt.UTC().Format(time.DateTime), len(c.LineItems), c.TotalQuantity,
		inMajorUnits(c.Subtotal), customerCell(c.CustomerID, c.Email))
	return err
}
