package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"cartd/api/client"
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

// warnOfSameAddress lists the checkouts that a guest's erasure covers, although her export does not.
func warnOfSameAddress(w io.Writer, checkouts []string) {
	if len(checkouts) == 0 {
		return
	}
	fmt.Fprintln(w, "\nThese unpaid checkouts have the guest's address, but not the email. An erasure covers them, but an export does not:")
	for _, id := range checkouts {
		fmt.Fprintln(w, "  cartd checkouts show", printable(id))
	}
}

// warnOfRemaining says how to erase the uncertain checkouts and carts that an erasure has left, according to the headers of its
// response. The lists come from its preview. They show which ids are carts, and complete a header that was cut short.
func warnOfRemaining(w io.Writer, header http.Header, checkouts, carts []string) {
	named := header.Get("Cart-Uncertain")
	if named == "" {
		return
	}
	named, cutShort := strings.CutSuffix(named, ", ...")
	ids := strings.Split(named, ", ")
	if cutShort {
		unnamed := slices.DeleteFunc(slices.Concat(checkouts, carts), func(id string) bool { return slices.Contains(ids, id) })
		ids = append(ids, unnamed...)
	}
	fmt.Fprintln(w, "These were not erased, because they may be another person's. If one is this person's, erase it with its command or request:")
	for _, id := range ids {
		if slices.Contains(carts, id) {
			fmt.Fprintln(w, "  DELETE /v1/carts/"+printable(id), "(this also erases all checkouts of that cart, so check them first)")
		} else {
			fmt.Fprintln(w, "  cartd checkouts erase", printable(id))
		}
	}
}

// warnOfUndelivered lists the paid orders that an erasure would leave without an address.
func warnOfUndelivered(w io.Writer, checkouts []string) {
	if len(checkouts) > 0 {
		fmt.Fprintf(w, "\nWarning: the webhook of these paid orders has not been delivered. After the erasure, it arrives without the\n"+
			"email and addresses:\n  %s\n", printable(strings.Join(checkouts, ", ")))
	}
}

// warnOfPendingPayments lists the checkouts that can still become orders after an erasure has removed their addresses.
func warnOfPendingPayments(w io.Writer, checkouts []client.Checkout) {
	var pending []string
	for _, c := range checkouts {
		if orEmpty(c.Payment).State == client.PaymentStatePending {
			pending = append(pending, c.ID)
		}
	}

	if len(pending) > 0 {
		fmt.Fprintf(w, "\nWarning: these checkouts have a pending payment. cartd tries to cancel those that it has started.\n"+
			"If one succeeds after the erasure, its order arrives without the email and addresses:\n  %s\n", printable(strings.Join(pending, ", ")))
	}
}

const mergedIntoHeader = "Cart-Merged-Into"

// warnOfLaterIDs names the ids that a customer was merged into, according to the headers of an export or erasure.
func warnOfLaterIDs(w io.Writer, header http.Header) {
	ids := header.Get(mergedIntoHeader)
	if ids == "" {
		return
	}
	fmt.Fprintln(w, "\nWarning: this id was merged into the ids below. The email, addresses and lines that the merge copied to them are\n"+
		"neither exported nor erased. To cover the person, run this command for each id that is theirs:")
	for id := range strings.SplitSeq(ids, ", ") {
		if decoded, err := url.PathUnescape(id); err == nil {
			id = decoded
		}
		fmt.Fprintln(w, " ", printable(id))
	}
}

const unsearchedHeader = "Cart-Unsearched-Regions"

// warnOfUnsearched names the regions whose carts a search may have missed, according to the headers of its response.
func warnOfUnsearched(w io.Writer, header http.Header) {
	if regions := header.Get(unsearchedHeader); regions != "" {
		fmt.Fprintf(w, "\nWarning: these regions were not searched, so they may have more carts. Repeat the command\n"+
			"later, once cartd status shows that they are reachable and caught up:\n  %s\n", printable(regions))
	}
}
