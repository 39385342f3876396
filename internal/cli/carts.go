package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartd/api/client"
	"cartd/cart/rules"
)

func cartsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("carts", "List carts and explain their quantities")
	cmd.AddCommand(cartsListCommand(environ), cartsShowCommand(environ))
	return cmd
}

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
	l.filter(f, "email", "only carts with this email `address`, ignoring case", parseNonEmpty)
	l.filter(f, "state", "only carts in this `state`: "+cartStates, parseCartState)
	l.filter(f, "updated-before", "only carts last updated before this `time`", parseTimeFilter)
	l.filter(f, "updated-after", "only carts last updated after this `time`", parseTimeFilter)
	f.UintVar(&l.limit, "limit", 0, "stop after this many carts; 0 for all")
	f.BoolVar(&l.json, "json", false, "print each cart in full, as a line of JSON")
	return cmd
}

const cartStates = "active, merged or expired"

func parseCartState(text string) (string, error) {
	switch client.CartState(text) {
	case client.CartStateActive, client.CartStateMerged, client.CartStateExpired:
		return text, nil
	}
	return "", errors.New("must be " + cartStates)
}

// printCartRow prints one cart as a table row, preceded by the header if first is set.
func printCartRow(w io.Writer, c *client.Cart, first bool) error {
	const row = "%-22s  %-7s  %-19s  %5v  %5v  %14s  %s\n"
	if first {
		fmt.Fprintf(w, row, "CART", "STATE", "UPDATED (UTC)", "LINES", "UNITS", "SUBTOTAL", "CUSTOMER")
	}
	_, err := fmt.Fprintf(w, row, c.ID, c.State, c.UpdatedAt.UTC().Format(time.DateTime), len(c.LineItems), c.TotalQuantity,
		c.Subtotal.String(), customerCell(c.CustomerID, c.Email))
	return err
}

func cartsShowCommand(environ []string) *cobra.Command {
	var asJSON bool
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "show ID",
		Short: "Show a cart and explain its quantities",
		Long: "Show each line of a cart with the adds and sets that determine its quantity. The output marks entries that do not\n" +
			"count because of a retry or a later set, and names the guest cart that an entry came from.",
	}, func(cmd *cobra.Command, c *apiClient, args []string) error {
		var explanation json.RawMessage
		if err := c.get(cmd.Context(), "/v1/carts/"+args[0]+"/explanation", &explanation); err != nil {
			return err
		}
		if asJSON {
			return printJSON(cmd.OutOrStdout(), explanation, "  ")
		}
		return printExplanation(cmd.OutOrStdout(), explanation)
	})
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return withIDArg("cart", cmd)
}

// withIDArg makes cmd take exactly one id as its argument. kind is cart or checkout. It parses the flags itself, because
// one id in 64 starts with a dash and cobra would treat that id as a flag.
func withIDArg(kind string, cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.DisableFlagParsing = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var ids, rest []string
		for _, arg := range args {
			if _, err := rules.ParseID(arg); err == nil && arg[0] == '-' {
				ids = append(ids, arg)
			} else {
				rest = append(rest, arg)
			}
		}
		f := cmd.Flags()
		if err := f.Parse(rest); err != nil {
			return flagError(cmd, err)
		}
		if f.Changed("help") {
			return cmd.Help()
		}
		ids = append(ids, f.Args()...)
		if len(ids) != 1 {
			return usageError{fmt.Errorf("exactly one %s id is required", kind)}
		}
		if _, err := rules.ParseID(ids[0]); err != nil {
			return usageError{fmt.Errorf("%q is not a %s id; cartd %[2]ss list shows the ids", ids[0], kind)}
		}
		return run(cmd, ids)
	}
	return cmd
}

func printExplanation(to io.Writer, encoded json.RawMessage) error {
	var explanation client.Explanation
	if err := json.Unmarshal(encoded, &explanation); err != nil {
		return err
	}
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	printCartFacts(w, &explanation.Cart)
	details := make(map[string]string) // by line id; only for lines that the cart shows
	for _, line := range explanation.Cart.LineItems {
		details[line.ID] = lineDetails(line)
		if line.Metadata["saved_for_later"] == "true" {
			details[line.ID] += "  (saved for later)"
		}
	}
	for _, line := range explanation.LineItems {
		fmt.Fprintf(w, "\n%d × %s\n  %s\n", line.Quantity, printable(line.SKU+details[line.ID]), printable(line.Sentence))
		for _, e := range line.Entries {
			remarks := []string{"counts"}
			if e.WhyNot != nil {
				remarks[0] = "does not count: " + printable(*e.WhyNot)
			}
			if e.FromCart != nil {
				remarks = append(remarks, "from guest cart "+*e.FromCart)
			}
			at := "-"
			if e.At != nil {
				at = inUTC(*e.At)
			}
			fmt.Fprintf(w, "    %s %d\t%s\t%s\n", e.Kind, e.Quantity, at, strings.Join(remarks, "; "))
		}
	}
	return w.Flush()
}

func printCartFacts(w io.Writer, c *client.Cart) {
	printFact(w, "cart", c.ID)
	printFact(w, "state", string(c.State))
	printFact(w, "customer", orEmpty(c.CustomerID))
	printFact(w, "e-mail", orEmpty(c.Email))
	printFact(w, "ship to", addressLine(c.ShippingAddress))
	printFact(w, "bill to", addressLine(c.BillingAddress))
	printFact(w, "shipping", orEmpty(c.ShippingOption))
	printFact(w, "note", orEmpty(c.Note))
	printFact(w, "codes", strings.Join(c.DiscountCodes, ", "))
	printFact(w, "units", fmt.Sprint(c.TotalQuantity))
	printFact(w, "subtotal", c.Subtotal.String())
	printFact(w, "updated", inUTC(c.UpdatedAt))
	printFact(w, "expires", inUTC(c.ExpiresAt))
	printFact(w, "warnings", strings.Join(c.Warnings, "; "))
}

// printFact prints a row of a two-column table, unless value is empty.
func printFact(w io.Writer, name, value string) {
	if value != "" {
		fmt.Fprintf(w, "%s\t%s\n", name, printable(value))
	}
}

// lineDetails formats a line's options, title and unit price, for printing after its SKU.
func lineDetails(line client.LineItem) (text string) {
	for _, name := range slices.Sorted(maps.Keys(line.Options)) {
		text += " " + name + "=" + line.Options[name]
	}
	if line.Title != nil {
		text += "  " + *line.Title
	}
	if line.UnitPrice != nil {
		text += "  at " + line.UnitPrice.String()
	}
	return text
}

func inUTC(t time.Time) string { return t.UTC().Format(time.DateTime + " MST") }
