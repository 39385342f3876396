package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"cartd/api/client"
	"cartd/cart"
	"cartd/internal/base/program"
)

func holdsListCommand(environ []string) *cobra.Command {
	var asJSON bool
	var currency string
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "list [SKU...]",
		Short: "List the limited products, with their sold, pending and remaining units",
		Long: "List the products that have a sales_limit in the node's products file, with the units that are sold, pending in\n" +
			"payments, and left. With a catalog endpoint, name up to 100 SKUs. A dash means that a product has no limit.",
		Example: "  cartd holds list\n  cartd holds list SHOE-42 SHOE-43 --currency USD",
		Args:    cobra.ArbitraryArgs,
	}, func(cmd *cobra.Command, c *apiClient, skus []string) error {
		limits, err := fetchSalesLimits(cmd.Context(), c, skus, strings.ToUpper(currency))
		switch {
		case err != nil:
			return err
		case len(limits) == 0:
			fmt.Fprintln(cmd.ErrOrStderr(), "no limited products; a limit needs the column sales_limit")
		case !asJSON:
			return printSalesLimits(cmd.OutOrStdout(), limits)
		}
		for _, l := range limits {
			encoded, _ := json.Marshal(l) // it has only strings and integers
			if err := printJSON(cmd.OutOrStdout(), encoded, ""); err != nil {
				return err
			}
		}
		return nil
	})
	cmd.Flags().StringVar(&currency, "currency", "EUR", "currency in which to ask a catalog endpoint")
	program.NoVariable(cmd.Flags().Lookup("currency"))
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object per line")
	return cmd
}

func fetchSalesLimits(ctx context.Context, c *apiClient, skus []string, currency string) (all []client.SalesLimit, _ error) {
	query := url.Values{"sku": skus, "currency": {currency}, "limit": {strconv.Itoa(cart.MaxPage)}}
	for {
		var page client.SalesLimitList
		if err := c.get(ctx, "/v1/sales-limits?"+query.Encode(), &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if len(all) == 0 && page.CatalogEndpoint {
			return nil, usageError{errors.New("the products of a catalog endpoint cannot be listed; name them, as in cartd holds list SHOE")}
		}
		if page.NextCursor == nil {
			return all, nil
		}
		query.Set("cursor", *page.NextCursor)
	}
}

func printSalesLimits(out io.Writer, limits []client.SalesLimit) error {
	units := func(n *int64) string {
		if n == nil {
			return "-"
		}
		return strconv.FormatInt(*n, 10)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SKU\tLIMIT\tSOLD\tPENDING\tLEFT")
	for _, l := range limits {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\n", printable(l.SKU), units(l.Limit), l.Sold, l.Pending, units(l.Left))
	}
	return w.Flush()
}
