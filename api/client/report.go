package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A Report has the results that an erasure, an export, a merge of customers or a list of carts sends in its headers. Pass
// [ReportTo] to the call to get one.
type Report struct {
	// UnsearchedRegions names the regions whose carts the call may have missed. Repeat the call until there are none.
	UnsearchedRegions []string
	// MergedInto has the IDs that an exported or erased customer was merged into. They keep copies of the customer's details.
	MergedInto []CustomerID

	// Erasure is "erased", "nothing-found", or "queued" for a cart whose checkouts are erased later.
	Erasure string
	// Uncertain has the IDs of the checkouts and carts that were not erased, because they may be another person's.
	Uncertain []string
	// OptionsErased is the number of checkouts that lost their line options.
	OptionsErased int
	// OptionsKept has the checkouts that keep their line options for a pending payment or an undelivered order. A search for the
	// person no longer finds them, so pass each to [BackEnd.EraseCheckout] later.
	OptionsKept []CheckoutID

	// Truncated means that a list was too long for its header. The node's log has all IDs.
	Truncated bool
}

type reportKey struct{}

// ReportTo returns a [RequestEditorFn] that makes a call of a [BackEnd] fill in report, also if it returns
// [ProblemErasureIncomplete]:
//
//	var report client.Report
//	err := b.EraseGuest(ctx, email, client.ReportTo(&report))
func ReportTo(report *Report) RequestEditorFn {
	return func(_ context.Context, r *http.Request) error {
		*report = Report{}
		*r = *r.WithContext(context.WithValue(r.Context(), reportKey{}, report)) //nolint:contextcheck // extends the request's own
		return nil
	}
}

// fillReport fills in the report that r asks for, if any, from the headers of its response.
func fillReport(r *http.Request, h http.Header) {
	report, wanted := r.Context().Value(reportKey{}).(*Report)
	if !wanted {
		return
	}

	report.UnsearchedRegions = report.split(h.Get(unsearchedHeader))
	report.MergedInto = report.split(h.Get("Cart-Merged-Into"))
	report.Erasure = h.Get("Cart-Erasure")
	report.Uncertain = report.split(h.Get("Cart-Uncertain"))
	report.OptionsErased, _ = strconv.Atoi(h.Get("Cart-Options-Erased")) // 0 if it is absent
	report.OptionsKept = report.split(h.Get("Cart-Options-Kept"))
}

const unsearchedHeader = "Cart-Unsearched-Regions"

// split returns the values in a header's list, and notes if the list was cut short.
func (r *Report) split(list string) (values []string) {
	for value := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' || c == ' ' }) {
		if value == "..." {
			r.Truncated = true
			continue
		}

		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		values = append(values, value)
	}
	return values
}
