package cli

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"cartd/api/client"
)

const eraseOptionsFlag = "erase-options"

// eraseCommand is like apiCommand, and adds --erase-options. It passes do the query string for that flag, which is empty if the
// flag is not set.
func eraseCommand(environ []string, cmd *cobra.Command, do func(cmd *cobra.Command, c *apiClient, id, query string) error) *cobra.Command {
	erase := cmd.Flags().Bool(eraseOptionsFlag, false, "if not set, checkouts lose their line options, such as engravings, "+
		"unless a payment is pending or the order is undelivered; true includes undelivered orders, and false keeps all")
	flag := cmd.Flags().Lookup(eraseOptionsFlag)
	flag.DefValue = "" // neither value is the default

	return apiCommand(environ, cmd, func(cmd *cobra.Command, c *apiClient, args []string) error {
		if !flag.Changed {
			return do(cmd, c, args[0], "")
		}
		return do(cmd, c, args[0], "?erase_options="+strconv.FormatBool(*erase))
	})
}

// idsWithOptions returns the ids of the checkouts that have line options.
func idsWithOptions(checkouts ...client.Checkout) (ids []string) {
	for _, c := range checkouts {
		if slices.ContainsFunc(c.LineItems, func(l client.LineItem) bool { return len(l.Options) > 0 }) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// reportOptions lists the checkouts whose line options an erasure has left, according to the headers of its response. It
// returns an error if the node's release erases no options by default, and withOptions names checkouts that may have some.
func reportOptions(w io.Writer, query string, header http.Header, withOptions []string) error {
	if kept := header.Get("Cart-Options-Kept"); kept != "" {
		fmt.Fprintf(w, "\nWarning: these checkouts keep their line options, because their orders may still need them. Once its payment\n"+
			"has ended, or the shop has its order, erase each with cartd checkouts erase:\n  %s\n", printable(kept))
	}

	keptAll := query == "" && header.Get("Cart-Options-Erased") == ""
	if !keptAll || len(withOptions) == 0 {
		return nil
	}
	return fmt.Errorf("the erasure kept line options, such as engravings, because that is the default of the node's release; "+
		"once a checkout is canceled or the shop has its order, run cartd checkouts erase --erase-options for it: %s",
		printable(strings.Join(withOptions, ", ")))
}
