// Package display formats counts and tables for terminal output.
package display

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Thousands formats n with thousands separators. n must not be negative.
func Thousands(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Breakdown formats named counts as a list, largest first.
func Breakdown(counts map[string]int64) string {
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for i, name := range names {
		names[i] = name + " " + Thousands(counts[name])
	}
	return strings.Join(names, ", ")
}

// Sum returns the total of the counts.
func Sum(counts map[string]int64) (n int64) {
	for _, c := range counts {
		n += c
	}
	return n
}
