package cli

import (
	"fmt"
	"io"

	"cartd/internal/base/pg"
	"cartd/internal/node"
)

// printImplicitTLS says which URLs verify their servers without asking for it, because the check does not connect to find
// out whether they pass.
func printImplicitTLS(w io.Writer, c node.Config) {
	for _, database := range []struct{ flag, url string }{
		{databaseURLFlag, c.DatabaseURL},
		{ledgerURLFlag, c.Checkout.LedgerURL},
	} {
		if text := pg.DescribeImplicitTLS(database.url); text != "" {
			fmt.Fprintf(w, "note: --%s %s\n", database.flag, text)
		}
	}
}
