package result

import (
	"bytes"
	"fmt"
	"strings"

	"cartd/internal/cartload/display"
)

// Replay is the result of replaying invoice files.
type Replay struct {
	Files   []string `json:"files"`
	Regions []Entry  `json:"regions,omitempty"` // set only if there are several regions
	Shop    *Shop    `json:"shop,omitempty"`    // set only if the replay served the shop's endpoints

	Carts          int64            `json:"carts"` // carts whose rows were all sent
	CartsInFiles   int              `json:"carts_in_files"`
	CartsGivenUp   int64            `json:"carts_given_up"`
	Lines          int              `json:"lines"`         // lines expected in those carts
	Operations     int64            `json:"operations"`    // acknowledged adds and decrements
	RowsInFiles    int              `json:"rows_in_files"` // excludes skipped rows
	RowsSkipped    map[string]int64 `json:"rows_skipped,omitempty"`
	Retries        map[string]int64 `json:"retries"`  // keyed by reason
	Refusals       map[string]int64 `json:"refusals"` // rejections, keyed by problem type
	Unacknowledged int64            `json:"unacknowledged"`
	Replayed       int64            `json:"replayed"` // acknowledged requests that an earlier attempt had already applied
	Abandoned      int64            `json:"abandoned_carts_at_most"`
	Dropped        int64            `json:"contexts_dropped"` // requests that were retried without their Cart-Context

	Failures        int        `json:"failures"` // commands that were rejected or not acknowledged
	FirstFailures   []string   `json:"first_failures"`
	CartsReadBack   int64      `json:"carts_read_back"`
	Reading         Latency    `json:"latency_read_back"` // time per read-back check, including the wait for convergence
	Late            int        `json:"late_reads"`        // reads in remote regions that had to be repeated until they matched
	LateSeconds     float64    `json:"late_seconds"`      // time from the last write's response until the last late read matched
	Mismatches      int        `json:"mismatches"`
	FirstMismatches []Mismatch `json:"first_mismatches"`
}

// Shop counts the requests to the shop's endpoints, and the checkouts that they priced.
type Shop struct {
	Lookups            int64   `json:"lookups"` // responses of the catalog endpoint
	Quotes             int64   `json:"quotes"`  // responses of the quote endpoint
	Dropped            int64   `json:"dropped"` // requests to either endpoint during the outage
	OutageSeconds      float64 `json:"outage_seconds"`
	RowsInOutage       int64   `json:"rows_in_outage"`
	QuotesWithoutTotal int64   `json:"quotes_without_total"`
	Checkouts          int64   `json:"checkouts"`
	CheckoutsTotal     int64   `json:"checkouts_total"` // sum of their totals, in pence
}

func (s *Shop) addRows(t *display.Table) {
	n := display.Thousands
	t.Add("requests to the shop", n(s.Lookups+s.Quotes+s.Dropped),
		fmt.Sprintf("%s lookups, %s quotes, %s dropped", n(s.Lookups), n(s.Quotes), n(s.Dropped)))
	if s.OutageSeconds > 0 {
		t.Add("rows during the outage", n(s.RowsInOutage), fmt.Sprintf("in %g s", s.OutageSeconds))
	}
	t.Add("quotes without a total", n(s.QuotesWithoutTotal), "")
	t.Add("checkouts", n(s.Checkouts), fmt.Sprintf("for GBP %s.%02d", n(s.CheckoutsTotal/100), s.CheckoutsTotal%100))
}

// Entry lists the countries and the number of carts that one region received.
type Entry struct {
	Region    string   `json:"region"`
	Countries []string `json:"countries"`
	Carts     int      `json:"carts"` // carts whose rows were all sent
}

// Broken describes in one line why a finished replay failed. It returns "" if the replay passed.
func (rep *Replay) Broken() string {
	var parts []string
	part := func(n int64, one, many string) {
		switch {
		case n == 1:
			parts = append(parts, "1 "+one)
		case n > 1:
			parts = append(parts, display.Thousands(n)+" "+many)
		}
	}
	part(int64(rep.Mismatches), "mismatch", "mismatches")
	part(display.Sum(rep.Refusals), "request rejected", "requests rejected")
	part(rep.Unacknowledged, "request not acknowledged", "requests not acknowledged")
	return strings.Join(parts, ", ")
}

// write writes the replay as text. stopped reports whether the replay ended early.
func (rep *Replay) write(b *bytes.Buffer, stopped bool) {
	var t display.Table
	of := func(n int64, all int) string { return display.Thousands(n) + " of " + display.Thousands(int64(all)) }

	t.Add("carts", of(rep.Carts, rep.CartsInFiles), givenUp(rep.CartsGivenUp))
	t.Add("lines", display.Thousands(int64(rep.Lines)), "")
	t.Add("operations", of(rep.Operations, rep.RowsInFiles), "")
	if len(rep.RowsSkipped) > 0 {
		t.Add("rows skipped", display.Thousands(display.Sum(rep.RowsSkipped)), display.Breakdown(rep.RowsSkipped))
	}
	t.Add("retries", display.Thousands(display.Sum(rep.Retries)), display.Breakdown(rep.Retries))
	t.Add("replayed responses", display.Thousands(rep.Replayed), "")
	t.Add("abandoned carts", display.Thousands(rep.Abandoned), "at most")
	t.Add("contexts dropped", display.Thousands(rep.Dropped), "")
	t.Add("rejections", display.Thousands(display.Sum(rep.Refusals)), display.Breakdown(rep.Refusals))
	t.Add("unacknowledged", display.Thousands(rep.Unacknowledged), "")
	for _, e := range rep.Regions {
		t.Add("entered at "+e.Region, display.Thousands(int64(e.Carts))+" carts", "of "+strings.Join(e.Countries, ", "))
	}
	if rep.Shop != nil {
		rep.Shop.addRows(&t)
	}
	if rep.Late > 0 {
		t.Add("late in other regions", display.Thousands(int64(rep.Late)),
			fmt.Sprintf("reads, until %.2f s after the last response", rep.LateSeconds))
	}
	t.Add(rep.mismatchRow(stopped)...)
	b.WriteString(t.Left())
	printFirst(b, "rejected or not acknowledged", rep.FirstFailures, rep.Failures)
	printFirst(b, "mismatches", rep.FirstMismatches, rep.Mismatches)
	printAdvice(b, fmt.Sprint(rep.Retries, rep.FirstFailures))
}

// mismatchRow returns the row of the mismatches. It shows 0 only if all carts were read back.
func (rep *Replay) mismatchRow(stopped bool) []string {
	count := display.Thousands(int64(rep.Mismatches))
	incomplete := stopped || rep.CartsReadBack == 0
	if incomplete && rep.Mismatches == 0 {
		count = noCount
	}

	read := display.Thousands(rep.CartsReadBack)
	note := fmt.Sprintf("in %s carts read back, p50 %.2f ms, p99 %.2f ms", read, rep.Reading.P50, rep.Reading.P99)
	switch {
	case rep.CartsReadBack == 0:
		note = "not checked: no cart was read back"
	case stopped:
		note = fmt.Sprintf("not fully checked: the replay stopped after %s carts were read back", read)
	}
	return []string{"mismatches", count, note}
}

func givenUp(n int64) string {
	if n == 0 {
		return ""
	}
	return display.Thousands(n) + " given up"
}

// Mismatch is one difference between a cart and its invoice.
type Mismatch struct {
	File    string `json:"file"`
	Invoice string `json:"invoice"`
	Cart    string `json:"cart"`
	Region  string `json:"region,omitempty"` // the target's region
	Target  string `json:"target"`
	What    string `json:"what"`
}

func (m Mismatch) String() string {
	at := m.Target
	if m.Region != "" {
		at = m.Region + ", " + at
	}
	return fmt.Sprintf("%s invoice %s, cart %s at %s: %s", m.File, m.Invoice, m.Cart, at, m.What)
}
