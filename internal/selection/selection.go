// Package selection handles the list of lines that a quote or a checkout is limited to. A selection is a set, so order and
// repeats do not matter. A nil selection stands for the whole cart, and an empty one for no line.
package selection

import (
	"context"
	"slices"
	"strings"

	"cartd/cart/rules"
)

type contextKey struct{}

// NewContext returns a context that limits the display quotes of package quote to the given lines. The methods of that
// package are frozen, so they cannot take another argument.
func NewContext(ctx context.Context, lines []rules.LineID) context.Context {
	return context.WithValue(ctx, contextKey{}, lines)
}

// FromContext returns the selection in ctx, or nil.
func FromContext(ctx context.Context) []rules.LineID {
	lines, _ := ctx.Value(contextKey{}).([]rules.LineID)
	return lines
}

// Key returns a text that is equal for selections of the same lines, and empty if there are none. It is a part of a
// quote's ID, so it must never change.
func Key(lines []rules.LineID) string {
	ids := make([]string, len(lines))
	for i, id := range lines {
		ids[i] = id.String()
	}
	slices.Sort(ids)
	return strings.Join(slices.Compact(ids), ",")
}

// Equal reports whether a and b have the same lines.
func Equal(a, b []rules.LineID) bool { return Key(a) == Key(b) }

// Found returns the lines of v.Selection that are in the cart, without repeats. It returns nil only for a nil selection.
func Found(v *rules.View) []rules.LineID {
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
