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
	Stopped string `json:"stopped,omitempty"` // why cartload verify ended its writing early, if it did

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
	Unequal    int      `json:"unequal"`   // carts not seen to converge on all targets: they diverged, or a target is unreachable
	Converged  float64  `json:"converged_seconds"`
	Findings   []string `json:"findings"`

	Unaccepted int `json:"unaccepted,omitempty"` // the part of Wrong that no target accepted in time

	MissingUnits int64 `json:"missing_units"` // units of the lost writes
	ExtraUnits   int64 `json:"extra_units"`   // units of the doubled writes

	Diverged    int           `json:"diverged"`   // the unequal carts that differ between the targets that responded
	Unchecked   int           `json:"unchecked"`  // carts not compared with the history, which Lost, Resurfaced and Doubled omit
	Uncompared  int           `json:"uncompared"` // carts for which fewer than two targets responded
	Unreachable []Unreachable `json:"unreachable"`

	Lag *Convergence `json:"convergence_lag,omitempty"` // nil if there is only one target

	AllFindings int `json:"-"` // number of findings, of which Findings lists the first
}

// Unreachable describes a target from which not all carts could be read at the end.
type Unreachable struct {
	Target string `json:"target"`
	Reason string `json:"reason"`
	Carts  int    `json:"carts"` // carts that the target did not return
}

// upgrade derives the fields that version 0.7.0 did not write. It compared no unequal cart with the history.
func (v *Verification) upgrade() {
	if v.Unreachable != nil {
		return
	}
	v.Diverged = v.Unequal
	v.Unchecked = v.Unequal
	if v.Lag == nil { // there was one target
		v.Uncompared = int(v.Carts)
	}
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
		{v.Wrong - v.Unaccepted, "invalid responses"},
		{v.Unaccepted, "requests not accepted"},
		{v.Diverged, "carts that did not converge"},
	} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %d", part.what, part.n))
		}
	}
	for _, u := range v.Unreachable {
		parts = append(parts, u.Target+" is unreachable")
	}
	return strings.Join(parts, ", ")
}

// Print writes the verification as text tables.
func (v *Verification) Print(w io.Writer) error {
	var b bytes.Buffer
	if v.Stopped != "" {
		fmt.Fprintf(&b, "stopped early: %s\n", v.Stopped)
	}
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
	t.Add(v.checkedRow("lost", v.Lost, units("missing", v.MissingUnits))...)
	t.Add(v.checkedRow("removals undone", v.Resurfaced, "")...)
	t.Add(v.checkedRow("counted twice", v.Doubled, units("too many", v.ExtraUnits))...)
	line("stale responses", int64(v.Sessions), "older than their client's earlier reads or writes")
	line("invalid responses", int64(v.Wrong-v.Unaccepted), "")
	if v.Unaccepted > 0 {
		line("requests not accepted", int64(v.Unaccepted), "every attempt within --retry-for failed or got no response")
	}
	t.Add(v.divergedRow()...)
	if len(v.Unreachable) > 0 {
		line("unreachable targets", int64(len(v.Unreachable)), "the carts were checked only on the targets that responded")
	}

	hasLag := v.Lag != nil && v.Lag.FromAnswer.Count > 0
	switch {
	case v.Lag == nil:
		t.Add("convergence lag", noCount, "not measured: needs two targets")
	case !hasLag:
		t.Add("convergence lag", noCount, "not measured: no write was followed "+v.Lag.Where())
	}
	b.WriteString(t.Left())
	if hasLag {
		v.Lag.write(b)
	}
	printFirst(b, "findings", v.Findings, v.AllFindings)
	printAdvice(b, fmt.Sprint(v.Retries, v.Findings))
}

// noCount stands in a table for a count that was not checked, because 0 would read as a pass.
const noCount = "-"

// checkedRow returns the row of a count that comes from comparing the carts with the history.
func (v *Verification) checkedRow(name string, n int, note string) []string {
	if v.Unchecked > 0 && int64(v.Unchecked) == v.Carts {
		return []string{name, noCount, "not checked: no cart could be compared with the history"}
	}
	return v.partialRow(name, n, v.Unchecked, note)
}

// divergedRow returns the row of the carts that differ between targets.
func (v *Verification) divergedRow() []string {
	const name = "carts that differ"
	note := fmt.Sprintf("%.2f s after the last response", v.Converged)
	noneCompared := v.Uncompared > 0 && int64(v.Uncompared) == v.Carts
	switch {
	case v.Diverged > 0: // an invalid response counts even if no other target responded
		return []string{name, display.Thousands(int64(v.Diverged)), note}
	case noneCompared:
		return []string{name, noCount, "not checked: needs two targets that respond"}
	}
	return v.partialRow(name, 0, v.Uncompared, note)
}

// partialRow returns the row of a count that omits the given number of carts.
func (v *Verification) partialRow(name string, n, omitted int, note string) []string {
	count := display.Thousands(int64(n))
	if omitted == 0 {
		return []string{name, count, note}
	}

	checked := display.Thousands(v.Carts - int64(omitted))
	if n == 0 {
		return []string{name, noCount, fmt.Sprintf("none in %s of %s carts; the others were not checked", checked, display.Thousands(v.Carts))}
	}
	scope := fmt.Sprintf("in %s of %s carts; the others were not checked", checked, display.Thousands(v.Carts))
	if note != "" {
		scope += "; " + note
	}
	return []string{name, count, scope}
}

// Records returns the counts as CSV records, with a header.
func (v *Verification) Records() [][]string {
	var values []string
	for _, n := range []any{
		v.Acknowledged, v.Unknown, v.Reads, v.Lost, v.MissingUnits, v.Resurfaced, v.Doubled, v.ExtraUnits, v.Sessions, v.Wrong,
		v.Unequal, v.Diverged, v.Unchecked, v.Uncompared, len(v.Unreachable),
	} {
		values = append(values, fmt.Sprint(n))
	}
	return [][]string{
		{
			"acknowledged", "unknown", "reads", "lost", "missing_units", "resurfaced", "doubled", "extra_units", "went_back", "wrong",
			"unequal", "diverged", "unchecked", "uncompared", "unreachable",
		},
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
