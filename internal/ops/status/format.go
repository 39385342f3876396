package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
)

// StartID formats a start id as it appears in node names and logs.
func StartID(id uint64) string { return fmt.Sprintf("%016x", id) }

// StateName returns the name of a member state.
func StateName(s replication.MemberState) string {
	switch s {
	case replication.Joining:
		return "joining"
	case replication.Active:
		return "active"
	case replication.Draining:
		return "draining"
	}
	return fmt.Sprintf("unknown (%d)", s)
}

// Fingerprints formats key fingerprints as they appear in the status and in logs.
func Fingerprints(prints []gossip.Fingerprint) []string {
	texts := make([]string, len(prints))
	for i, p := range prints {
		texts[i] = p.String()
	}
	return texts
}

// ShortName returns a node's name without its start id.
func ShortName(name string) string {
	address, _, _ := strings.Cut(name, "/")
	return address
}

// FillProgress describes how many slots have had their first comparison with each remote region.
func FillProgress(all ...replication.Filling) string {
	var text []string
	for _, f := range all {
		text = append(text, fmt.Sprintf("%d of %d slots compared with %s", f.Compared, replication.Slots, f.Region))
	}
	return strings.Join(text, ", ")
}

// NotReady describes the failing readiness checks in one line.
func NotReady(checks map[string]string) string {
	var failing []string
	for _, check := range slices.Sorted(maps.Keys(checks)) {
		if state := checks[check]; state != "ok" {
			failing = append(failing, check+": "+strings.Join(strings.Fields(state), " "))
		}
	}
	return "not ready: " + strings.Join(failing, "; ")
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// InWords formats a duration for display, with less precision the longer it is.
func InWords(d time.Duration) string {
	switch a := d.Abs(); {
	case a < 10*time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	case a < time.Second:
		return d.Round(time.Millisecond).String()
	case a < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	case a < time.Hour:
		return d.Round(time.Second).String()
	}
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}

// offset formats a clock offset, given in seconds, with an explicit sign.
func offset(s float64) string {
	sign := ""
	if s > 0 {
		sign = "+"
	}
	return sign + InWords(seconds(s))
}

// table prints aligned columns.
type table struct {
	*tabwriter.Writer // buffers the rows until flush
	columns           int
}

// flush writes the buffered rows. It ignores errors, because a command cannot report that its terminal is gone.
func (t table) flush() { _ = t.Flush() }

// row adds a row. Empty and missing cells are printed as a dash.
func (t table) row(cells ...string) {
	row := make([]string, t.columns)
	for i := range row {
		row[i] = "-"
		if i < len(cells) && cells[i] != "" {
			row[i] = cells[i]
		}
	}
	fmt.Fprintln(t, strings.Join(row, "\t"))
}

func newTable(w io.Writer, header ...string) table {
	t := table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), len(header)}
	t.row(header...)
	return t
}
