package rules

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/crdt"
)

// ExplainedLine explains how a line got its quantity.
type ExplainedLine struct {
	ID       LineID
	SKU      string
	Quantity int64
	Sentence string
	Entries  []ExplainedEntry // entries without a time first, then oldest first
}

// ExplainedEntry describes a live entry: a set, add or decrement that has not been removed.
type ExplainedEntry struct {
	Set      bool
	Quantity int64     // negative for a decrement
	At       time.Time // zero for an add or decrement without an idempotency key, whose time is not stored
	WhyNot   string    // why the entry does not count; empty if it counts
	From     ID        // the guest cart that the entry came from, or zero
}

// The reasons why an entry does not count.
const (
	whyRetry      = "It is a retry of an operation that counts once."
	whyUndone     = "It is a retry of an operation that has been removed, replaced or sold."
	whySuperseded = "A later set counts instead."
)

// Explain describes how each line of a cart got its quantity, in display order. It covers every line that has live
// entries, even if its quantity is 0.
func Explain(s *State) (lines []ExplainedLine) {
	records := make(map[crdt.Dot]crdt.Operation)
	for _, o := range s.Operations {
		if !o.Spent {
			records[o.Dot] = o
		}
	}
	for l := range s.Ordered() {
		if len(l.Counter) == 0 {
			continue
		}
		line := ExplainedLine{Quantity: s.Quantity(l)}
		line.ID, line.SKU = LineOf(l.Key)
		for _, e := range l.Counter {
			line.Entries = append(line.Entries, explainEntry(s, l, e, records[e.Dot]))
		}
		slices.SortStableFunc(line.Entries, func(a, b ExplainedEntry) int { return a.At.Compare(b.At) })
		line.Sentence = line.describe()
		lines = append(lines, line)
	}
	return lines
}

// explainEntry explains one entry. record is the entry's operation record, or zero if it has none.
func explainEntry(s *State, l *crdt.Line, e crdt.Entry, record crdt.Operation) ExplainedEntry {
	result := ExplainedEntry{Set: e.Kind == crdt.Assignment, Quantity: e.N}
	result.From, _ = OriginOf(s, e.Dot)
	if result.Set {
		result.At = e.At.Time()
	} else if record.At != 0 {
		result.At = (record.At + crdt.Timestamp(kindOf(record))).Time()
	}
	switch muted := !s.Counts(e.Dot); {
	case muted && slices.ContainsFunc(s.Operations.Of(record.ID), func(o crdt.Operation) bool { return o.Spent }):
		result.WhyNot = whyUndone
	case muted:
		result.WhyNot = whyRetry
	case result.Set && s.Superseded(l, e):
		result.WhyNot = whySuperseded
	}
	return result
}

// describe summarizes a line's entries in one sentence: first those that count, grouped by original cart, then the
// others.
func (l *ExplainedLine) describe() string {
	byCart, void := make(map[ID]contribution), make(map[string]int64)
	for _, e := range l.Entries {
		if e.WhyNot == "" {
			byCart[e.From] = byCart[e.From].with(e)
		} else {
			void[e.WhyNot]++
		}
	}
	var clauses []string
	for _, from := range slices.SortedFunc(maps.Keys(byCart), func(a, b ID) int { return bytes.Compare(a[:], b[:]) }) {
		clause := byCart[from].String()
		if from != (ID{}) {
			clause = fmt.Sprintf("in guest cart %s, %s", from, clause)
		}
		clauses = append(clauses, clause)
	}
	clauses = appendCount(clauses, void[whyRetry]+void[whyUndone], "retry does not count", "retries do not count")
	clauses = appendCount(clauses, void[whySuperseded], "set was superseded by a later one", "sets were superseded by later ones")
	return fmt.Sprintf("The quantity is %d: %s.", l.Quantity, strings.Join(clauses, "; "))
}

// contribution totals the entries that were made in one cart for one line.
type contribution struct{ set, added, takenOff int64 }

func (c contribution) with(e ExplainedEntry) contribution {
	switch {
	case e.Set:
		c.set = e.Quantity
	case e.Quantity > 0:
		c.added += e.Quantity
	default:
		c.takenOff -= e.Quantity
	}
	return c
}

func (c contribution) String() string {
	var parts []string
	if c.set > 0 {
		parts = append(parts, fmt.Sprintf("it was set to %d", c.set))
	}
	parts = appendCount(parts, c.added, "was added", "were added")
	parts = appendCount(parts, c.takenOff, "was subtracted", "were subtracted")
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
	return strings.Join(parts, "")
}

// appendCount appends n followed by the singular or plural phrase. It appends nothing if n is 0.
func appendCount(list []string, n int64, one, many string) []string {
	switch n {
	case 0:
		return list
	case 1:
		return append(list, "1 "+one)
	}
	return append(list, fmt.Sprint(n, " ", many))
}
