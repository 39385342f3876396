package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartd/api"
	"cartd/cart/rules"
)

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
	var explanation api.Explanation
	if err := json.Unmarshal(encoded, &explanation); err != nil {
		return err
	}
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	printCartFacts(w, &explanation.Cart)
	details := make(map[string]string) // by line id; only for lines that the cart shows
	for _, line := range explanation.Cart.LineItems {
		details[line.ID] = lineDetails(line)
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

func printCartFacts(w io.Writer, c *api.Cart) {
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
	printFact(w, "subtotal", inMajorUnits(c.Subtotal))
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
func lineDetails(line api.LineItem) (text string) {
	for _, name := range slices.Sorted(maps.Keys(line.Options)) {
		text += " " + name + "=" + line.Options[name]
	}
	if line.Title != nil {
		text += "  " + *line.Title
	}
	if line.UnitPrice != nil {
		text += "  at " + inMajorUnits(*line.UnitPrice)
	}
	return text
}

func inUTC(t time.Time) string { return t.UTC().Format(time.DateTime + " MST") }
