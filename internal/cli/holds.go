package cli

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"cartd/api/client"
)

func holdsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("holds", "Show how much of a limited product or code is used")
	cmd.AddCommand(holdsListCommand(environ), holdsShowCommand(environ))
	return cmd
}

func holdsShowCommand(environ []string) *cobra.Command {
	var asJSON bool
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "show KEY",
		Short: "Show how much of a key is sold, and how much is being paid for",
		Long: "Show how much of a key is sold, and how much is being paid for. The key of a product's sales_limit is sku: followed\n" +
			"by its SKU. A key that no checkout has used shows zeros.",
		Example: "  cartd holds show sku:SHOE",
		Args:    usageArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *apiClient, args []string) error {
		var encoded json.RawMessage
		if err := c.get(cmd.Context(), "/v1/holds?key="+url.QueryEscape(args[0]), &encoded); err != nil {
			return err
		}
		if asJSON {
			return printJSON(cmd.OutOrStdout(), encoded, "  ")
		}
		var usage client.HoldUsage
		if err := json.Unmarshal(encoded, &usage); err != nil {
			return err
		}
		w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
		printFact(w, "key", usage.Key)
		printFact(w, "sold", strconv.FormatInt(usage.Sold, 10))
		printFact(w, "pending", strconv.FormatInt(usage.Pending, 10))
		return w.Flush()
	})
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

func describeHold(key string, quantity, limit int64) string {
	return fmt.Sprintf("%d of %q, limit %d", quantity, key, limit)
}
