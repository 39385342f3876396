package result

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"cartd/internal/cartload/display"
)

// Launch is the result of cartload launch.
type Launch struct {
	SKU      string    `json:"launch_sku"`
	Started  time.Time `json:"started"`
	Seconds  float64   `json:"seconds"`
	Targets  []string  `json:"targets"`
	Seed     uint64    `json:"seed"`
	Shoppers int64     `json:"shoppers"` // who have arrived

	Limit      int64     `json:"limit"`       // the lowest at any target
	SoldBefore int64     `json:"sold_before"` // according to the ledger
	SoldAfter  *int64    `json:"sold_after"`  // likewise; nil if the ledger could not be read
	Sales      []float64 `json:"sales"`       // when each unit was sold, in seconds since the start
	SoldOut    *float64  `json:"sold_out_seconds"`
	Declined   int64     `json:"declined"`
	Abandoned  int64     `json:"abandoned"`

	Late         int64 `json:"late"`          // shoppers who arrived at least 3 s after the sell-out
	LateUnwarned int64 `json:"late_unwarned"` // those of them who went on to enter an address

	Visits *Visits `json:"visits,omitempty"` // only with --elements

	Steps        []LaunchStep     `json:"steps"`
	ArrivalDelay Latency          `json:"arrival_delay"`     // spent waiting for one of the generator's clients
	Retries      map[string]int64 `json:"retries"`           // requests that got no definite response, by problem
	Unended      []string         `json:"unended,omitempty"` // checkouts that may still have a pending attempt
}

// Visits counts what shoppers would have seen in the elements.
type Visits struct {
	Buyers        int64 `json:"buyers"` // shoppers who came to buy
	Adds          int64 `json:"adds"`
	AddsWithTotal int64 `json:"adds_with_total"` // adds whose first quote had a total
	FailedStreams int64 `json:"failed_streams"`  // event streams that did not open
}

// LaunchStep holds the latencies of one step of a purchase, including retries, and the shoppers who got no further.
type LaunchStep struct {
	Name string `json:"name"`
	Distribution
	Refused map[string]int64 `json:"refused"` // by problem or message code
}

// ParseLaunch parses a file written by cartload launch. It returns nil for any other file.
func ParseLaunch(content []byte) *Launch {
	var l Launch
	if json.Unmarshal(content, &l) != nil || l.SKU == "" {
		return nil
	}
	return &l
}

// Broken describes an oversale, or returns "". It does not rely on the ledger alone, which misses sales without a hold.
func (l *Launch) Broken() string {
	sold := l.SoldBefore + int64(len(l.Sales))
	if l.SoldAfter != nil {
		sold = max(sold, *l.SoldAfter)
	}
	if sold <= l.Limit {
		return ""
	}
	return fmt.Sprintf("oversold: %d units of %s were sold, but its limit is %d", sold, l.SKU, l.Limit)
}

// Load describes the crowd in one line.
func (l *Launch) Load() string {
	return fmt.Sprintf("%s for %s of %s", counted(l.Shoppers, "shopper"), counted(l.Limit-l.SoldBefore, "unit"), l.SKU)
}

func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return display.Thousands(n) + " " + noun + "s"
}

// Records returns the table of steps as CSV records, with a header.
func (l *Launch) Records() [][]string {
	ms := func(v float64) string { return strconv.FormatFloat(v, 'f', 1, 64) }
	records := [][]string{{"step", "requests", "p50_ms", "p90_ms", "p99_ms", "max_ms", "refused"}}
	for _, s := range l.Steps {
		records = append(records, []string{
			s.Name, strconv.FormatInt(s.Count, 10), ms(s.P50), ms(s.P90), ms(s.P99), ms(s.Max), strconv.FormatInt(display.Sum(s.Refused), 10),
		})
	}
	return records
}

// Print writes the result as text.
func (l *Launch) Print(w io.Writer) error {
	var facts display.Table
	facts.Add("crowd", fmt.Sprintf("%s, in %.1f s (seed %d)", l.Load(), l.Seconds, l.Seed))
	facts.Add("payments", fmt.Sprintf("%d completed, %d declined, %d abandoned", len(l.Sales), l.Declined, l.Abandoned))
	if v := l.Visits; v != nil {
		facts.Add("orders", fmt.Sprintf("%d for %s", len(l.Sales), counted(v.Buyers, "buyer")))
		facts.Add("totals", fmt.Sprintf("shown after %s of %s", display.Thousands(v.AddsWithTotal), counted(v.Adds, "add")))
		facts.Add("failed streams", display.Thousands(v.FailedStreams))
	}
	if l.SoldAfter != nil {
		facts.Add("ledger", fmt.Sprintf("%d of %d sold", *l.SoldAfter, l.Limit))
	}
	if l.SoldOut == nil {
		facts.Add("sold out", "not by this crowd")
	} else {
		facts.Add("sold out", fmt.Sprintf("after %.1f s", *l.SoldOut))
		facts.Add("late shoppers", fmt.Sprintf("%s came 3 s or more after that; %s of them got to the address without a warning",
			display.Thousands(l.Late), display.Thousands(l.LateUnwarned)))
	}
	for _, s := range l.Steps {
		if len(s.Refused) > 0 {
			facts.Add("refused at "+s.Name, display.Breakdown(s.Refused))
		}
	}
	if len(l.Retries) > 0 {
		facts.Add("failed requests", display.Breakdown(l.Retries))
	}
	facts.Add("arrival delay", fmt.Sprintf("up to %.1f s, waiting for one of --clients", l.ArrivalDelay.Max/1000))
	if len(l.Unended) > 0 {
		facts.Add("not canceled", strings.Join(l.Unended, " "))
	}
	if broken := l.Broken(); broken != "" {
		facts.Add("FAILED", broken)
	}
	_, err := io.WriteString(w, facts.Left()+"\n"+display.Table(l.Records()).Right())
	return err
}
