package result

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"cartd/internal/cartload/display"
)

// Verification is the result of comparing the clients' history with the carts.
type Verification struct {
	Acknowledged int64            `json:"acknowledged"` // acknowledged writes
	ByPeers      int64            `json:"by_peers"`     // writes acknowledged by peers instead of the database
	Unknown      int64            `json:"unknown"`      // writes that got no acknowledgement but may have been applied
	Reads        int64            `json:"reads"`
	Carts        int64            `json:"carts"`
	Retries      map[string]int64 `json:"retries"` // keyed by reason

	Lost       int      `json:"lost"`
	Resurfaced int      `json:"resurfaced"`
	Doubled    int      `json:"doubled"`
	Sessions   int      `json:"went_back"` // responses older than their client's earlier reads or writes
	Wrong      int      `json:"wrong"`     // impossible responses, and requests that no target accepted in time
	Unequal    int      `json:"unequal"`   // carts that did not converge on all targets in time
	Converged  float64  `json:"converged_seconds"`
	Findings   []string `json:"findings"`

	MissingUnits int64 `json:"missing_units"` // units of the lost writes
	ExtraUnits   int64 `json:"extra_units"`   // units of the doubled writes

	Lag *Convergence `json:"convergence_lag,omitempty"` // nil if there is only one target

	AllFindings int `json:"-"` // number of findings, of which Findings lists the first
}

// Broken describes the violations in one line. It returns "" if there are none.
func (v *Verification) Broken() string {
	var parts []string
	for _, part := range []struct {
		n    int
		what string
	}{
		{v.Lost, "writes lost"},
		{v.Resurfaced, "removals undone"},
		{v.Doubled, "writes counted twice"},
		{v.Sessions, "stale responses"},
		{v.Wrong, "invalid responses"},
		{v.Unequal, "carts that did not converge"},
	} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %d", part.what, part.n))
		}
	}
	return strings.Join(parts, ", ")
}

// Print writes the verification as text tables.
func (v *Verification) Print(w io.Writer) error {
	var b bytes.Buffer
	v.write(&b)
	_, err := b.WriteTo(w)
	return err
}

func (v *Verification) write(b *bytes.Buffer) {
	var t display.Table
	line := func(name string, n int64, note string) { t.Add(name, display.Thousands(n), note) }
	units := func(what string, n int64) string {
		if n == 0 {
			return ""
		}
		return "at least; units " + what + ": " + display.Thousands(n)
	}
	line("writes acknowledged", v.Acknowledged, fmt.Sprintf("%s by peers, %s by databases; to %s carts",
		display.Thousands(v.ByPeers), display.Thousands(v.Acknowledged-v.ByPeers), display.Thousands(v.Carts)))
	line("of unknown outcome", v.Unknown, "")
	line("reads", v.Reads, "")
	line("retries", display.Sum(v.Retries), display.Breakdown(v.Retries))
	line("lost", int64(v.Lost), units("missing", v.MissingUnits))
	line("removals undone", int64(v.Resurfaced), "")
	line("counted twice", int64(v.Doubled), units("too many", v.ExtraUnits))
	line("stale responses", int64(v.Sessions), "older than their client's earlier reads or writes")
	line("invalid responses", int64(v.Wrong), "")
	line("carts that differ", int64(v.Unequal), fmt.Sprintf("%.2f s after the last response", v.Converged))
	if v.Lag == nil {
		t.Add("convergence lag", "-", "not measured: needs two targets")
	}
	b.WriteString(t.Left())
	if v.Lag != nil {
		v.Lag.write(b)
	}
	printFirst(b, "findings", v.Findings, v.AllFindings)
	printAdvice(b, fmt.Sprint(v.Retries, v.Findings))
}

// Records returns the counts as CSV records, with a header.
func (v *Verification) Records() [][]string {
	var values []string
	for _, n := range []any{
		v.Acknowledged, v.Unknown, v.Reads, v.Lost, v.MissingUnits, v.Resurfaced, v.Doubled, v.ExtraUnits, v.Sessions, v.Wrong,
		v.Unequal,
	} {
		values = append(values, fmt.Sprint(n))
	}
	return [][]string{
		{"acknowledged", "unknown", "reads", "lost", "missing_units", "resurfaced", "doubled", "extra_units", "went_back", "wrong", "unequal"},
		values,
	}
}

// Convergence holds the times that writes took to appear in their carts' event streams at another target.
type Convergence struct {
	Place      string       `json:"place"` // "region" if writes were observed in another region, else "target"
	FromAnswer Distribution `json:"from_acknowledgement"`
	FromSend   Distribution `json:"from_sending"`
	// Unseen counts the writes not seen within --converge of their cart's last write.
	// The distributions count the time spent waiting for them.
	Unseen int64 `json:"unseen"`
}

// Where returns a phrase that says where the writes were observed.
func (c *Convergence) Where() string {
	if c.Place == "region" {
		return "in another region"
	}
	return "at another target"
}

func (c *Convergence) write(b *bytes.Buffer) {
	fmt.Fprintln(b, "\nconvergence lag in ms, until a write appears in the cart's event stream "+c.Where())
	printLatencies(b, c.rows(), false)
	if c.Unseen > 0 {
		fmt.Fprintf(b, "%s of these did not appear in time, and count with the time spent waiting for them\n", display.Thousands(c.Unseen))
	}
}

func (c *Convergence) rows() []latencyRow {
	return []latencyRow{
		{phase, "since acknowledgement", Group{Distribution: c.FromAnswer}},
		{phase, "since sending", Group{Distribution: c.FromSend}},
	}
}
