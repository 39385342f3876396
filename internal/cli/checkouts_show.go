package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"cartd/api"
)

func checkoutsShowCommand(environ []string) *cobra.Command {
	var asJSON bool
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "show ID",
		Short: "Show a checkout with its lines, total and payment",
	}, func(cmd *cobra.Command, c *apiClient, args []string) error {
		var encoded json.RawMessage
		if err := c.get(cmd.Context(), "/v1/checkouts/"+args[0], &encoded); err != nil {
			return err
		}
		if asJSON {
			return printJSON(cmd.OutOrStdout(), encoded, "  ")
		}
		var checkout api.Checkout
		if err := json.Unmarshal(encoded, &checkout); err != nil {
			return err
		}
		w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
		printCheckoutFacts(w, &checkout)
		printReceipt(w, &checkout)
		return w.Flush()
	})
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return withIDArg("checkout", cmd)
}

func printCheckoutFacts(w io.Writer, c *api.Checkout) {
	printFact(w, "checkout", c.ID)
	printFact(w, "state", string(c.State))
	printFact(w, "sold by", orEmpty(c.SoldBy))
	printFact(w, "order", orEmpty(c.OrderID))
	printFact(w, "cart", c.CartID)
	printFact(w, "customer", orEmpty(c.CustomerID))
	printFact(w, "e-mail", orEmpty(c.Email))
	printFact(w, "ship to", addressLine(c.ShippingAddress))
	printFact(w, "bill to", addressLine(c.BillingAddress))
	printFact(w, "shipping", orEmpty(c.ShippingOption))
	printFact(w, "note", orEmpty(c.Note))
	printFact(w, "codes", strings.Join(c.DiscountCodes, ", "))
	printFact(w, "metadata", pairsLine(c.Metadata))
	printFact(w, "private", pairsLine(c.PrivateMetadata))
	printFact(w, "opened", inUTC(c.CreatedAt))
	if c.CompletedAt != nil {
		printFact(w, "completed", inUTC(*c.CompletedAt))
	} else {
		printFact(w, "expires", inUTC(c.ExpiresAt))
	}
	if p := c.Payment; p != nil {
		printFact(w, "payment", fmt.Sprintf("attempt %d, %s, started %s", p.Attempt, p.State, inUTC(p.StartedAt)))
		printFact(w, "reference", orEmpty(p.Reference))
		printFact(w, "idempotency key", orEmpty(p.IdempotencyKey))
	}
	for _, p := range c.OtherPayments {
		printFact(w, "other payment", fmt.Sprintf("attempt %d, %s, reference %s", p.Attempt, p.State, orEmpty(p.Reference)))
	}
}

// printReceipt prints the lines, adjustments and total, with the amounts in a column on the left.
func printReceipt(w io.Writer, c *api.Checkout) {
	row := func(amount *api.Money, text string) {
		cell := "-"
		if amount != nil {
			cell = inMajorUnits(*amount)
		}
		fmt.Fprintf(w, "%14s  %s\n", cell, printable(text))
	}
	fmt.Fprintln(w)
	for _, line := range c.LineItems {
		row(line.Subtotal, fmt.Sprintf("%d × %s%s", line.Quantity, line.SKU, lineDetails(line)))
	}
	row(&c.Subtotal, "subtotal")
	for _, a := range c.Adjustments {
		kind := string(a.Type)
		if orEmpty(a.Included) {
			kind = "included " + kind
		}
		if a.DiscountCode != nil {
			kind += " " + *a.DiscountCode
		}
		row(&a.Amount, kind+": "+a.Label)
	}
	row(c.Total, "total")
}

func addressLine(a *api.Address) string {
	if a == nil {
		return ""
	}
	var parts []string
	for _, part := range []*string{a.Name, a.Company, a.Line1, a.Line2, a.PostalCode, a.City, a.Region, &a.Country, a.Phone} {
		if part != nil {
			parts = append(parts, *part)
		}
	}
	return strings.Join(parts, ", ")
}

func pairsLine(pairs map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		parts = append(parts, name+"="+pairs[name])
	}
	return strings.Join(parts, " ")
}
