package quote

import (
	"slices"
	"strings"

	"cartd/cart/rules"
)

// A selection lists the lines that a quote or a checkout is limited to. It is a set, so order and repeats do not matter. A nil
// selection stands for the whole cart, and an empty one for no line.

// selectionKey returns a text that is equal for selections of the same lines, and empty if there are none. It is a part of a
// quote's ID, so it must never change.
func selectionKey(lines []rules.LineID) string {
	ids := make([]string, len(lines))
	for i, id := range lines {
		ids[i] = id.String()
	}
	slices.Sort(ids)
	return strings.Join(slices.Compact(ids), ",")
}

// SameSelection reports whether a and b have the same lines.
func SameSelection(a, b []rules.LineID) bool { return selectionKey(a) == selectionKey(b) }

// selectedLines returns the lines of v.Selection that are in the cart, without repeats. It returns nil only for a nil selection.
func selectedLines(v *rules.View) []rules.LineID {
	if v.Selection == nil {
		return nil
	}
	remaining := make(map[rules.LineID]bool, len(v.Lines))
	for i := range v.Lines {
		remaining[v.Lines[i].ID] = true
	}
	found := make([]rules.LineID, 0, len(v.Lines))
	for _, id := range v.Selection {
		if remaining[id] {
			found = append(found, id)
			delete(remaining, id)
		}
	}
	return found
}
