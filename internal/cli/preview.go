package cli

import (
	"fmt"
	"io"
	"strings"
)

// warnOfUncertain lists the checkouts and carts that an export or erasure leaves out, because they may be another person's.
func warnOfUncertain(w io.Writer, checkouts, carts []string) {
	if len(checkouts)+len(carts) == 0 {
		return
	}
	fmt.Fprintln(w, "\nThese may be another person's, so they are neither exported nor erased. Decide on each:")
	for _, id := range checkouts {
		fmt.Fprintln(w, "  cartd checkouts show", printable(id))
	}
	for _, id := range carts {
		fmt.Fprintln(w, "  cartd carts show", printable(id))
	}
}

// warnOfUndelivered lists the paid orders that an erasure would leave without an address.
func warnOfUndelivered(w io.Writer, checkouts []string) {
	if len(checkouts) > 0 {
		fmt.Fprintf(w, "\nWarning: the webhook of these paid orders has not been delivered. After the erasure, it arrives without the\n"+
			"email and addresses:\n  %s\n", printable(strings.Join(checkouts, ", ")))
	}
}
