package cli

import (
	"fmt"
	"io"

	"cartd/internal/node"
)

// printUntested names the parts of a setup that can be broken although the check has passed.
func (s *shopCheck) printUntested(w io.Writer, c node.Config) {
	for _, part := range []struct {
		applies bool
		text    string
	}{
		{s.offline && hasEndpoint(c), "the shop's endpoints; run cartd check without --offline"},
		{s.offline && len(databasesOf(c)) > 0, "the databases; run cartd check without --offline"},
		{!s.offline && c.Shop.QuoteURL != "", "a quote with an address, a shipping option or a code; try them in a cart"},
		{!s.offline && c.Shop.PaymentURL != "", "creating, canceling or refunding a payment; try them in your provider's test mode"},
		{c.Checkout.WebhookURL != "", "--" + webhookURLFlag + "; make a purchase, and look for the order in your shop"},
		{c.Customers.TakesTokens(), "customers' tokens; run cartd token check"},
		{true, "ports, writes to the stores, and other nodes; run cartd status once the node has started"},
	} {
		if part.applies {
			fmt.Fprintln(w, "not tested:", part.text)
		}
	}
}
